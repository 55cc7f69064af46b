using GrainDb.Client;

namespace GrainDb.Paths.Tests.Hosts;

/// <summary>A delegate that calls the keyspace where it means its transaction.</summary>
[Collection(nameof(Databases))]
public sealed class WritesPastTransactionsTests(Databases databases)
{
    private readonly string _prefix = $"{Guid.NewGuid():N}/";

    public static MatrixTheoryData<bool, string> Writes =>
        new([false, true], ["put", "unawaited", "update", "delete", "delete range", "increment", "many", "nested"]);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory, MemberData(nameof(Writes))]
    public async Task The_write_is_refused_and_nothing_commits(bool inSilo, string way)
    {
        var db = inSilo ? databases.InSilo : databases.Client;
        var numbers = db.Keyspace<long>("default");
        await numbers.PutAsync(_prefix, 1, null, Ending);

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            db.TransactAsync(
                async txn =>
                {
                    await txn.PutAsync(numbers, $"{_prefix}other", 2, null, Ending);
                    await WriteAsync();
                },
                cancellationToken: Ending
            )
        );

        Assert.Contains("no part of the transaction", refusal.Message, StringComparison.Ordinal);
        var stored = Assert.Single(await numbers.ScanAsync(KeyRange.Prefix(_prefix)).ToListAsync(Ending));
        Assert.Equal(1, stored.Value);

        Task WriteAsync() =>
            way switch
            {
                "put" => numbers.PutAsync(_prefix, 2, null, Ending),
                "unawaited" => Task.WhenAny(numbers.PutAsync(_prefix, 2, null, Ending)),
                "update" => numbers.UpdateAsync(_prefix, _ => 2, null, Ending),
                "delete" => numbers.DeleteAsync(_prefix, Ending),
                "delete range" => numbers.DeleteRangeAsync(KeyRange.Prefix(_prefix), Ending),
                "increment" => numbers.IncrementAsync(_prefix, cancellationToken: Ending),
                "many" => numbers.PutManyAsync([(_prefix, 2)], null, Ending),
                _ => db.TransactAsync(inner => inner.PutAsync(numbers, _prefix, 2, null, Ending), null, Ending),
            };
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_read_only_delegate_and_a_task_that_outlives_its_delegate_may_write(bool inSilo)
    {
        var db = inSilo ? databases.InSilo : databases.Client;
        var numbers = db.Keyspace<long>("default");
        var committed = new TaskCompletionSource();

        await db.TransactAsync(_ => numbers.PutAsync(_prefix, 1, null, Ending), new() { IsReadOnly = true }, Ending);
        var later = await db.TransactAsync(_ => Task.FromResult(IncrementLaterAsync()), null, Ending);
        committed.SetResult();

        Assert.Equal(2, await later);

        async Task<long> IncrementLaterAsync()
        {
            await committed.Task;
            return await numbers.IncrementAsync(_prefix, cancellationToken: Ending);
        }
    }

    [Theory]
    [InlineData(false, "start")]
    [InlineData(true, "start")]
    [InlineData(true, "signal")]
    [InlineData(false, "increment")]
    [InlineData(false, "put")]
    public async Task A_change_of_a_saga_or_an_eventual_keyspace_is_refused(bool inSilo, string way)
    {
        var db = inSilo ? databases.InSilo : databases.Client;

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            db.TransactAsync(_ => ChangeAsync(), null, Ending)
        );

        Assert.Contains("no part of the transaction", refusal.Message, StringComparison.Ordinal);

        Task ChangeAsync() =>
            way switch
            {
                "start" => db.Sagas.StartAsync("order", "order-1", Ending),
                "signal" => db.Sagas.SignalAsync("order-1", "paid", Ending),
                "increment" => db.Counters("views").IncrementAsync(_prefix, cancellationToken: Ending),
                _ => db.EventualKeyspace<int>("carts").PutAsync(_prefix, 1, context: null, cancellationToken: Ending),
            };
    }

    /// <summary>The grain is activated by this call, and must not inherit the delegate from its first caller.</summary>
    [Fact]
    public async Task A_grain_that_a_delegate_calls_may_write()
    {
        var grain = databases.Silo.Get<IGrainFactory>().GetGrain<IFailingGrain>(_prefix);

        await Assert.ThrowsAsync<ValueFormatException>(() =>
            databases.InSilo.TransactAsync(_ => grain.FailAsync(Mistake.OtherType, overHttp: false), null, Ending)
        );

        Assert.Equal(2, (await databases.InSilo.Keyspace<int>("default").GetAsync($"{_prefix}b", Ending))?.Value);
    }
}
