using GrainDb.Client;

namespace GrainDb.Paths.Tests.Hosts;

/// <summary>What every way of writing must do alike on both hosts.</summary>
[Collection(nameof(Databases))]
public sealed class WriteTests(Databases databases)
{
    private readonly string _prefix = $"{Guid.NewGuid():N}/";

    public static MatrixTheoryData<bool, string> Writes =>
        new([false, true], ["put", "delete", "delete range", "increment", "many", "interactive"]);

    public static MatrixTheoryData<bool, string> Loops => new([false, true], ["put", "request", "interactive"]);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory, MemberData(nameof(Writes))]
    public async Task A_damaged_session_is_refused_before_the_write(bool inSilo, string way)
    {
        var db = inSilo ? databases.InSilo : databases.Client;
        var numbers = db.Keyspace<long>("default");
        var damaged = numbers.In(new Session("dG9rZW4"));
        await numbers.PutAsync(_prefix, 1, null, Ending);

        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            way switch
            {
                "put" => damaged.PutAsync(_prefix, 2, null, Ending),
                "delete" => damaged.DeleteAsync(_prefix, Ending),
                "delete range" => damaged.DeleteRangeAsync(KeyRange.Prefix(_prefix), cancellationToken: Ending),
                "increment" => damaged.IncrementAsync(_prefix, cancellationToken: Ending),
                "many" => damaged.PutManyAsync([(_prefix, 2)], null, Ending),
                _ => db.TransactAsync(txn => txn.PutAsync(damaged, _prefix, 2, null, Ending), null, Ending),
            }
        );

        Assert.Equal(("invalid_request", Outcome.NotApplied), (refusal.Code, refusal.Outcome));
        Assert.Equal(1, (await numbers.GetAsync(_prefix, Ending))!.Value);
    }

    [Theory, MemberData(nameof(Loops))]
    public async Task A_loop_may_fill_its_buffers_again_before_the_writes_are_sent(bool inSilo, string way)
    {
        const int Count = 20;
        var db = inSilo ? databases.InSilo : databases.Client;
        var blobs = db.Keyspace("default");
        var request = new TransactionRequest();

        await (
            way switch
            {
                "put" => Task.WhenAll(Fill((key, value) => blobs.PutAsync(key, value, null, Ending))),
                "request" => db.TransactAsync(Fill((key, value) => request.Put(blobs, key, value))[^1], Ending),
                _ => db.TransactAsync(
                    txn => Task.WhenAll(Fill((key, value) => txn.PutAsync(blobs, key, value, null, Ending))),
                    null,
                    Ending
                ),
            }
        );

        var stored = await blobs.ScanAsync(KeyRange.Prefix(_prefix)).ToListAsync(Ending);
        Assert.Equal(
            Enumerable.Range(0, Count).Select(i => ((byte)i, (byte)i)),
            stored.Select(entry => (entry.Key.Bytes.Span[^1], entry.Value.Bytes.Span[0]))
        );

        T[] Fill<T>(Func<Key, Blob, T> put)
        {
            byte[] key = [.. new Key(_prefix).Bytes.Span, 0];
            var value = new byte[1];
            return [.. Enumerable.Range(0, Count).Select(Put)];

            T Put(int i)
            {
                key[^1] = value[0] = (byte)i;
                return put(new(key), value);
            }
        }
    }
}
