using System.Collections.Concurrent;
using GrainDb.Engine.Hosting;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Grains.Replicas;

/// <summary>Keeps the order of the appends to a replica, whether they arrive alone or in a shared call.</summary>
internal sealed class ArrivingAppends(AcceptorCalls calls, TimeProvider time)
{
    /// <summary>
    /// For each replica, the last append from a shared call that has not ended. Later appends await it. So they keep
    /// their order, and block no further thread while a disk stalls.
    /// </summary>
    private readonly ConcurrentDictionary<RangeId, Task> _shared = new();

    /// <summary>Hands an append to its replica, which is opened for it.</summary>
    public ValueTask<AppendAnswer> AppendAsync(RangeId range, AppendRequest request) =>
        AppendAfterAsync(_shared.GetValueOrDefault(range), range, request);

    /// <summary>
    /// Hands each append to its replica on a thread of the pool, so that the disk takes them together.
    /// </summary>
    /// <returns>Null for each replica that is slow, or has failed.</returns>
    public async Task<AppendAnswer?[]> AppendAsync(RangeHeartbeat[] appends)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(appends.Length, SharedAppends.MaxPerCall, nameof(appends));
        var running = Array.ConvertAll(appends, BeginAsync);
        Task all = Task.WhenAll(running);
        all.Abandon();
        await all.WaitAsync(SharedAppends.AnswerTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Array.ConvertAll(running, each => each.IsCompletedSuccessfully ? each.Result : null);
    }

    private Task<AppendAnswer> BeginAsync(RangeHeartbeat append)
    {
        var before = _shared.GetValueOrDefault(append.Range);
        var running = Task.Run(() => AppendAfterAsync(before, append.Range, append.Append).AsTask());
        _shared[append.Range] = running;
        _ = running.ContinueWith(
            ended => _shared.TryRemove(new(append.Range, ended)),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
        return running;
    }

    private ValueTask<AppendAnswer> AppendAfterAsync(Task? before, RangeId range, AppendRequest request) =>
        before is null ? calls.AppendAsync(range, request) : AppendLaterAsync(before, range, request);

    private async ValueTask<AppendAnswer> AppendLaterAsync(Task before, RangeId range, AppendRequest request)
    {
        await before.Quietly();
        return await calls.AppendAsync(range, request);
    }
}
