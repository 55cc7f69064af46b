using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// Messages of leaders and candidates for this node's replicas. A replica that cannot answer truthfully gives no
/// answer.
/// </summary>
internal sealed class AcceptorCalls(
    INodes nodes,
    ReplicaHost host,
    WriteTurns turns,
    ICatalog catalog,
    TimeProvider time
)
{
    /// <summary>
    /// How long one call with heartbeats waits for all busy replicas together. The leases of the others depend on this
    /// call; a busy one gets the next heartbeat.
    /// </summary>
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromMilliseconds(20);

    public static readonly AppendAnswer Unable = new() { Outcome = AppendOutcome.Unable };
    private static readonly AppendAnswer Busy = Unable with { Detail = "the replica is busy" };

    private readonly FollowerWork _work = new(host, nodes.Scheduler);

    /// <summary>
    /// Hands an append to its replica, which is opened for it. The caller's thread may wait for the disk.
    /// </summary>
    public ValueTask<AppendAnswer> AppendAsync(RangeId range, AppendRequest request) =>
        AppendAsync(range, request, mayBlock: true);

    /// <summary>The same for one of many appends in a message. It never waits on the caller's thread.</summary>
    public ValueTask<AppendAnswer> QueueAsync(RangeId range, AppendRequest request) =>
        AppendAsync(range, request, mayBlock: false);

    public async Task<PromiseAnswer> PromiseAsync(RangeId range, PromiseRequest request)
    {
        var (acceptor, isLost) = await host.FindAsync(range, request.Replica, byLeader: false);
        return acceptor is null
            ? new PromiseAnswer { Outcome = isLost ? PromiseOutcome.UnknownReplica : PromiseOutcome.Recovering }
            : _work.Guarded(acceptor, request, static (there, asked) => there.Promise(asked))
                ?? new PromiseAnswer { Outcome = PromiseOutcome.Recovering };
    }

    public async Task<FetchAnswer> FetchAsync(RangeId range, FetchRequest request)
    {
        var (acceptor, _) = await host.FindAsync(range, request.Replica, byLeader: false);
        return acceptor is null
            ? new FetchAnswer { IsServed = false }
            : _work.Guarded(acceptor, request, static (there, asked) => there.Fetch(asked))
                ?? new FetchAnswer { IsServed = false };
    }

    public async Task<SnapshotAnswer> ReceiveSnapshotAsync(RangeId range, SnapshotChunk chunk)
    {
        // A snapshot would replace the keys that a reader keeps for a range that was split off.
        if (
            catalog.Current is { } view
            && view.FindDependents(chunk.Replica).Any()
            && catalog.Find(range)?.ReaderOn(nodes.Self) is not null
        )
            return new SnapshotAnswer(AppendOutcome.Unable, 0, Epoch.Zero);
        var (acceptor, isLost) = await host.FindAsync(range, chunk.Replica, byLeader: true);
        return acceptor is null
            ? new SnapshotAnswer(isLost ? AppendOutcome.UnknownReplica : AppendOutcome.Unable, 0, Epoch.Zero)
            : _work.Guarded(acceptor, chunk, static (there, sent) => there.ReceiveSnapshot(sent))
                ?? new SnapshotAnswer(AppendOutcome.Unable, 0, Epoch.Zero);
    }

    public async Task ReleaseAsync(RangeId range, ReleaseNotice notice)
    {
        var (acceptor, _) = await host.FindAsync(range, notice.Replica, byLeader: false);
        acceptor?.Release(notice);
    }

    /// <summary>
    /// Hands each heartbeat to its replica. None waits until a replica is opened, and none waits long for a busy one.
    /// </summary>
    public AppendAnswer[] Heartbeat(RangeHeartbeat[] heartbeats)
    {
        if (heartbeats.Length > RangeHeartbeat.MaxPerCall)
            throw new ArgumentException(
                $"{heartbeats.Length} heartbeats in one call; {RangeHeartbeat.MaxPerCall} are allowed",
                nameof(heartbeats)
            );
        var answers = Array.ConvertAll(heartbeats, heartbeat => Heartbeat(heartbeat, TimeSpan.Zero));
        var budget = new TimeBudget(time, BusyTimeout);
        for (var i = 0; i < answers.Length; i++)
        {
            if (ReferenceEquals(answers[i], Busy))
                answers[i] = Heartbeat(heartbeats[i], budget.Left);
        }

        return answers;
    }

    /// <returns><see cref="Busy"/> if the replica is that for longer than <paramref name="timeout"/>.</returns>
    private AppendAnswer Heartbeat(RangeHeartbeat heartbeat, TimeSpan timeout)
    {
        var finding = host.FindAsync(heartbeat.Range, heartbeat.Append.Replica, byLeader: true);
        if (!finding.IsCompletedSuccessfully)
        {
            finding.AsTask().Abandon();
            return Unable with { Detail = "the replica is being opened" };
        }

        var (acceptor, isLost) = finding.Result;
        if (acceptor is null)
            return Missing(isLost);
        var answer = _work.Guarded(acceptor, (heartbeat.Append, timeout), static (there, beat) =>
            there.TryAppend(beat.Append, beat.timeout) ?? Busy
        );
        if (answer is not null && !ReferenceEquals(answer, Busy))
            _work.ApplyLater(acceptor);
        return answer ?? Unable;
    }

    private static AppendAnswer Missing(bool isLost) =>
        isLost ? new() { Outcome = AppendOutcome.UnknownReplica } : Unable;

    /// <summary>
    /// The appends of one replica keep their order, and block no further thread while its disk stalls.
    /// </summary>
    private async ValueTask<AppendAnswer> AppendAsync(RangeId range, AppendRequest request, bool mayBlock)
    {
        var (acceptor, isLost) = await host.FindAsync(range, request.Replica, byLeader: true);
        if (acceptor is null || host.FindSlot(range) is not { } slot)
            return Missing(isLost);
        var append = new ArrivedAppend(acceptor, request, _work);
        try
        {
            if (Interlocked.Exchange(ref slot.LastAppend, append.Task) is { IsCompleted: false } before)
            {
                await before.Quietly();
                mayBlock = false; // this may be the thread of a turn
            }

            if (!mayBlock)
                turns.Join(append);
            else if (acceptor.Replica.Log.Turns?.Takes(request.Records.Length) == true)
                turns.JoinOrRun(append);
            else
                append.WriteAlone();
        }
        catch (OutOfMemoryException)
        {
            append.TrySetResult(Unable); // the next append waits for this one
        }

        return await append.Task;
    }
}
