using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Hosting;

/// <summary>
/// Messages of leaders and candidates for this node's replicas. A replica that cannot answer truthfully gives no
/// answer.
/// </summary>
internal sealed class AcceptorCalls(INodes nodes, ReplicaHost host, ICatalog catalog, TimeProvider time)
{
    /// <summary>
    /// How long one call with heartbeats waits for all busy replicas together. The leases of the others depend on this
    /// call; a busy one gets the next heartbeat.
    /// </summary>
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromMilliseconds(20);

    private static readonly AppendAnswer Unable = new() { Outcome = AppendOutcome.Unable };
    private static readonly AppendAnswer Busy = Unable with { Detail = "the replica is busy" };

    /// <summary>Hands an append to its replica, which is opened for it.</summary>
    public async ValueTask<AppendAnswer> AppendAsync(RangeId range, AppendRequest request)
    {
        var (acceptor, isLost) = await host.FindAsync(range, request.Replica, byLeader: true);
        return Append(acceptor, isLost, range, there => there.Append(request))!;
    }

    public async Task<PromiseAnswer> PromiseAsync(RangeId range, PromiseRequest request)
    {
        var (acceptor, isLost) = await host.FindAsync(range, request.Replica, byLeader: false);
        return acceptor is null
            ? new PromiseAnswer { Outcome = isLost ? PromiseOutcome.UnknownReplica : PromiseOutcome.Recovering }
            : Guarded(
                range,
                acceptor,
                () => acceptor.Promise(request),
                () => new PromiseAnswer { Outcome = PromiseOutcome.Recovering }
            );
    }

    public async Task<FetchAnswer> FetchAsync(RangeId range, FetchRequest request)
    {
        var (acceptor, _) = await host.FindAsync(range, request.Replica, byLeader: false);
        return acceptor is null
            ? new FetchAnswer { IsServed = false }
            : Guarded(range, acceptor, () => acceptor.Fetch(request), () => new FetchAnswer { IsServed = false });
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
            : Guarded(
                range,
                acceptor,
                () => acceptor.ReceiveSnapshot(chunk),
                () => new SnapshotAnswer(AppendOutcome.Unable, 0, Epoch.Zero)
            );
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
            answers[i] ??= Heartbeat(heartbeats[i], budget.Left) ?? Busy;
        return answers!;
    }

    /// <summary>
    /// Calls a replica. It breaks when its disk fails, memory runs out, or records contradict what is committed.
    /// </summary>
    private T Guarded<T>(RangeId range, ReplicaAcceptor acceptor, Func<T> work, Func<T> otherwise)
    {
        try
        {
            return work();
        }
        catch (Exception exception) when (OutOfMemory.IsCause(exception))
        {
            acceptor.Replica.DropState();
            host.MarkBroken(range, acceptor, OutOfMemory.Reason, mayReopen: true);
            return otherwise();
        }
        catch (Exception exception)
            when (exception is WalBrokenException or WalCorruptionException or InvalidDataException)
        {
            host.MarkBroken(range, acceptor, exception.Message, mayReopen: exception is not InvalidDataException);
            return otherwise();
        }
        catch (Exception exception)
            when (exception is ObjectDisposedException or IOException or LogTruncatedException or LogReplacedException)
        {
            return otherwise(); // it was just closed, or cannot write now; the next call opens it again
        }
    }

    /// <returns>Null when the replica stays busy for longer than <paramref name="timeout"/>.</returns>
    private AppendAnswer? Heartbeat(RangeHeartbeat heartbeat, TimeSpan timeout)
    {
        var finding = host.FindAsync(heartbeat.Range, heartbeat.Append.Replica, byLeader: true);
        if (!finding.IsCompletedSuccessfully)
        {
            finding.AsTask().Abandon();
            return Unable with { Detail = "the replica is being opened" };
        }

        var (acceptor, isLost) = finding.Result;
        return Append(acceptor, isLost, heartbeat.Range, there => there.TryAppend(heartbeat.Append, timeout));
    }

    private AppendAnswer? Append(
        ReplicaAcceptor? acceptor,
        bool isLost,
        RangeId range,
        Func<ReplicaAcceptor, AppendAnswer?> append
    )
    {
        if (acceptor is null)
            return new AppendAnswer { Outcome = isLost ? AppendOutcome.UnknownReplica : AppendOutcome.Unable };
        var answer = Guarded(range, acceptor, () => append(acceptor), () => Unable);
        if (answer is not null && acceptor.Applier.HasUnapplied)
            ApplyAsync(range, acceptor).Abandon();
        return answer;
    }

    /// <summary>Applies what is committed, after the answer was sent.</summary>
    private async Task ApplyAsync(RangeId range, ReplicaAcceptor acceptor)
    {
        await Task.Yield();
        try
        {
            Guarded<object?>(
                range,
                acceptor,
                () =>
                {
                    acceptor.ApplyCommitted();
                    return null;
                },
                () => null
            );
        }
        catch (Exception exception)
        {
            // It would go on to acknowledge records that it never applies.
            host.MarkBroken(range, acceptor, $"applying failed: {exception}", mayReopen: false);
        }
    }
}
