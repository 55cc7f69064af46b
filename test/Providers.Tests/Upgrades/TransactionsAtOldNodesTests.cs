using GrainDb.Client;

namespace GrainDb.Providers.Tests.Upgrades;

/// <summary>At a node of the last release, a transaction begins before its delegate runs.</summary>
public sealed class TransactionsAtOldNodesTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_change_after_a_read_outside_the_transaction_is_not_lost()
    {
        await using var node = await ReleasedNode.StartAsync();
        using var client = new GrainDbClient(node.Connection);
        var texts = client.Keyspace<string>("default");

        // The client learns from its first begin what the nodes take.
        foreach (var key in (string[])["first", "later"])
        {
            await texts.PutAsync(key, "a", null, Token);
            var runs = 0;
            await client.TransactAsync(
                async txn =>
                {
                    var text = (await texts.GetAsync(key, Token))!.Value;
                    if (++runs == 1)
                        await Outside.RunAsync(() => texts.PutAsync(key, "ab", null, Token));
                    await txn.GetAsync(texts, "other", Token);
                    await txn.PutAsync(texts, key, text + "c", null, Token);
                },
                null,
                Token
            );

            Assert.Equal((2, "abc"), (runs, (await texts.GetAsync(key, Token))!.Value));
        }
    }
}
