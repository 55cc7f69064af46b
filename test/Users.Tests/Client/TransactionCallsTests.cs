using GrainDb.Client.Core.Transactions;

namespace GrainDb.Client.Tests;

/// <summary>The order of a transaction's calls, with calls that end when the test says so.</summary>
public sealed class TransactionCallsTests
{
    private readonly TransactionCalls _calls = new();
    private readonly TaskCompletionSource<int> _slow = new();
    private int _begun;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_call_waits_for_earlier_ones_of_its_key_and_for_scans_of_its_keyspace()
    {
        var run = RunAsync(() =>
        {
            _ = _calls.WriteAsync("default", "a", SlowAsync);
            _ = _calls.WriteAsync("default", "b", SlowAsync);
            _ = _calls.ReadAsync("default", "a", SlowAsync);
            Assert.Equal(2, _begun);
            _ = _calls.ScanAsync("default", SlowAsync);
            _ = _calls.WriteAsync("default", "c", SlowAsync);
            Assert.Equal(2, _begun);
            _ = _calls.WriteAsync("other", "a", SlowAsync);
            Assert.Equal(3, _begun);
        });
        Assert.False(run.IsCompleted);

        _slow.SetResult(0);

        await run;
        Assert.Equal(6, _begun);
    }

    [Fact]
    public async Task A_method_that_awaits_a_call_makes_its_next_one_before_the_commit()
    {
        var (second, method) = (new TaskCompletionSource<int>(), Task.CompletedTask);
        Task run = Task.CompletedTask;
        await Task.Run(
            () =>
            {
                run = RunAsync(() => method = TwoCallsAsync());
                _slow.SetResult(0);
            },
            Ending
        );
        Assert.False(run.IsCompleted);

        second.SetResult(0);

        await Task.WhenAll(run, method);

        async Task TwoCallsAsync()
        {
            await _calls.WriteAsync("default", "a", SlowAsync);
            await _calls.WriteAsync("default", "a", () => second.Task);
        }
    }

    [Fact]
    public async Task Only_so_many_calls_run_at_once()
    {
        var run = RunAsync(() =>
        {
            for (var key = 0; key < 1000; key++)
                _ = _calls.WriteAsync("default", $"{key}", SlowAsync);
        });
        Assert.Equal(TransactionCalls.MaxRunning, _begun);

        _slow.SetResult(0);

        await run;
        Assert.Equal(1000, _begun);
    }

    [Fact]
    public async Task No_call_begins_after_a_write_was_cancelled()
    {
        var run = RunAsync(() =>
        {
            _ = _calls.WriteAsync("default", "a", SlowAsync);
            _ = _calls.WriteAsync("default", "a", SlowAsync);
        });

        _slow.SetCanceled(Ending);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => run);
        Assert.Equal(1, _begun);
    }

    [Fact]
    public async Task A_read_that_fails_after_the_delegate_has_returned_stops_the_commit()
    {
        var run = RunAsync(() => _ = _calls.ReadAsync("default", "a", SlowAsync));

        _slow.SetException(new FormatException());

        await Assert.ThrowsAsync<FormatException>(() => run);
    }

    [Fact]
    public async Task A_call_after_the_end_is_refused_and_cannot_race_with_the_commit()
    {
        await RunAsync(() => { });

        var refused = await Assert.ThrowsAsync<GrainDbException>(() => _calls.WriteAsync("default", "a", SlowAsync));
        Assert.Equal(("txn_expired", 0), (refused.Code, _begun));
    }

    private Task<int> SlowAsync()
    {
        Interlocked.Increment(ref _begun);
        return _slow.Task;
    }

    private Task<bool> RunAsync(Action work) =>
        _calls
            .RunAsync(
                () =>
                {
                    work();
                    return Task.FromResult(true);
                },
                Ending
            )
            .WaitAsync(Hanging.Limit, Ending);
}
