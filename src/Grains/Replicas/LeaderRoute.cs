using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// One way to a range's leader on another node, with the calls that are under way on it. If none of them is answered
/// for a while and another node leads, they all end with a <see cref="LeaderReplacedException"/>, and their callers go
/// to the successor. One timer watches all calls, and none runs while there are none.
/// </summary>
/// <param name="range">The range.</param>
/// <param name="node">The node at the end of the way; null if the grain directory decides.</param>
/// <param name="grain">The grain that is called.</param>
/// <param name="isReplaced">
/// Whether another node is known to lead. Gets this route, and how long it has been silent beyond its timeout.
/// </param>
/// <param name="time">Source of durations.</param>
internal sealed class LeaderRoute(
    RangeId range,
    string? node,
    IKeyRange grain,
    Func<LeaderRoute, TimeSpan, bool> isReplaced,
    TimeProvider time
) : IKeyRange
{
    /// <summary>
    /// A leader that hands over still answers what it has taken. Its successor is known sooner than that, and the
    /// successor of a silent one later.
    /// </summary>
    private static readonly TimeSpan SilenceTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Where the directory decides, the successor may be the very node that works on a slow call. So the grain is asked
    /// for a sign of life first.
    /// </summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(300);

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private int _waiting;
    private long _silentSince;

    // Of the running watch; null while none runs.
    private CancellationToken? _replaced;
    private volatile bool _hasFailed;

    // When the first of the calls that ended without an answer did so; zero after an answer.
    private long _unreachableSince;

    public RangeId Range => range;

    public string? Node => node;

    public IKeyRange Grain => grain;

    /// <summary>The range as the last caller knew it; null if it did not.</summary>
    public RangeDescriptor? Descriptor { get; set; }

    /// <summary>Whether a call has found no leader here since this was reset.</summary>
    public bool HasFailed
    {
        get => _hasFailed;
        set => _hasFailed = value;
    }

    /// <summary>
    /// For how long calls have ended without an answer, as those to a killed node do at once; null if the last one got
    /// an answer.
    /// </summary>
    public TimeSpan? UnreachableFor =>
        Volatile.Read(ref _unreachableSince) is var since and not 0 ? time.GetElapsedTime(since) : null;

    /// <remarks>A write without an id or a key cannot be repeated, so it waits for this leader's answer.</remarks>
    public ValueTask<WriteResult> WriteAsync(RangeWrite request) =>
        CallAsync(grain.WriteAsync(request), isWatched: !request.Id.IsNone || request.Idempotency is not null);

    public ValueTask<ReadResult> ReadAsync(RangeRead request) => CallAsync(grain.ReadAsync(request));

    public ValueTask<ScanResult> ScanAsync(RangeScan request) => CallAsync(grain.ScanAsync(request));

    public ValueTask<HistoryResult> HistoryAsync(RangeHistory request) => CallAsync(grain.HistoryAsync(request));

    /// <remarks>A leader that waits for changes is silent on purpose.</remarks>
    public ValueTask<RangeChangesResult> ChangesAsync(RangeChanges request, CancellationToken cancellationToken) =>
        CallAsync(grain.ChangesAsync(request, cancellationToken), isWatched: request.Wait == TimeSpan.Zero);

    public ValueTask<ExportPage> ExportAsync(RangeExport request) => CallAsync(grain.ExportAsync(request));

    public ValueTask<Failure?> ImportAsync(RangeImport request) => CallAsync(grain.ImportAsync(request));

    public ValueTask<PrepareResult> PrepareAsync(RangePrepare request) => CallAsync(grain.PrepareAsync(request));

    public ValueTask<RangeCommitResult> CommitAsync(RangeCommit request) => CallAsync(grain.CommitAsync(request));

    public ValueTask<RangeDecision> DecideAsync(RangeDecide request) => CallAsync(grain.DecideAsync(request));

    public ValueTask<TransactResult> TransactAsync(RangeTransact request) => CallAsync(grain.TransactAsync(request));

    public ValueTask<Failure?> ResolveAsync(Resolution[] resolutions) => CallAsync(grain.ResolveAsync(resolutions));

    public ValueTask<Failure?> CloseAsync() => CallAsync(grain.CloseAsync());

    public ValueTask<Failure?> RefreshAsync(RangeRefresh request) => CallAsync(grain.RefreshAsync(request));

    private async ValueTask<T> CallAsync<T>(ValueTask<T> call, bool isWatched = true)
        where T : IFailable<T>?
    {
        var running = call.AsTask();
        isWatched &= !running.IsCompleted;
        var replaced = isWatched ? Enter() : CancellationToken.None;
        var isLed = false;
        try
        {
            var result = await running.WaitAsync(replaced).ConfigureAwait(false);
            isLed = result?.Failure is not { Code: ErrorCode.RangeMoved or ErrorCode.Unavailable };
            return result;
        }
        catch (OperationCanceledException) when (replaced.IsCancellationRequested)
        {
            running.Ignore();
            throw new LeaderReplacedException(range);
        }
        finally
        {
            if (!isLed)
                _hasFailed = true;
            if (running.IsCompletedSuccessfully)
                Volatile.Write(ref _unreachableSince, 0);
            else if (!running.IsCanceled)
                Interlocked.CompareExchange(ref _unreachableSince, time.GetTimestamp(), 0);
            if (isWatched)
                Leave(isAnswered: running.IsCompletedSuccessfully);
        }
    }

    /// <returns>Cancelled when the call is given up.</returns>
    private CancellationToken Enter()
    {
        lock (_gate)
        {
            if (_waiting++ == 0)
                _silentSince = time.GetTimestamp();
            if (_replaced is null)
                WatchAsync().Ignore();
            return _replaced!.Value;
        }
    }

    private void Leave(bool isAnswered)
    {
        lock (_gate)
        {
            _waiting--;
            if (isAnswered)
                _silentSince = time.GetTimestamp();
        }
    }

    /// <summary>
    /// Runs while calls wait. It begins with the gate, and continues without it, off the caller's scheduler.
    /// </summary>
    private async Task WatchAsync()
    {
        using var replaced = new CancellationTokenSource();
        _replaced = replaced.Token;
        (Task Answer, long Sent)? probe = null;
        for (var pause = SilenceTimeout; ; )
        {
            await Task.Delay(pause, time).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            TimeSpan overdue;
            lock (_gate)
            {
                if (_waiting == 0)
                {
                    _replaced = null;
                    return;
                }

                if (probe is { Answer.IsCompletedSuccessfully: true })
                    _silentSince = time.GetTimestamp();
                overdue = time.GetElapsedTime(_silentSince) - SilenceTimeout;
            }

            pause = overdue < -Round ? -overdue : Round;
            if (overdue < TimeSpan.Zero)
            {
                probe = null;
                continue;
            }

            if (node is null)
            {
                if (probe is not { } last || (last.Answer.IsFaulted && time.GetElapsedTime(last.Sent) > SilenceTimeout))
                    probe = (ProbeAsync(), time.GetTimestamp());
                overdue = time.GetElapsedTime(probe.Value.Sent) - ProbeTimeout;
            }

            if (overdue >= TimeSpan.Zero && isReplaced(this, overdue))
                break;
        }

        lock (_gate)
            _replaced = null;
        await replaced.CancelAsync();
    }

    private Task ProbeAsync()
    {
        var answer = Task.Run(((IKeyRangeGrain)grain).WakeAsync);
        answer.Ignore();
        return answer;
    }
}
