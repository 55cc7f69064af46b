using System.Collections.Concurrent;
using GrainDb.Engine;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// Appends and heartbeats of leaders for this node's replicas. A replica that cannot answer truthfully gives no answer.
/// </summary>
internal sealed class AcceptorCalls(ReplicaHost host, TimeProvider time)
{
    /// <summary>
    /// How long one call with heartbeats waits for all busy replicas together. The leases of the others depend on this
    /// call; a busy one gets the next heartbeat.
    /// </summary>
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromMilliseconds(20);

    private static readonly AppendAnswer Unable = new() { Outcome = AppendOutcome.Unable };
    private static readonly AppendAnswer Busy = Unable with { Detail = "the replica is busy" };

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
        all.Ignore();
        await all.WaitAsync(SharedAppends.Patience, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return Array.ConvertAll(running, each => each.IsCompletedSuccessfully ? each.Result : null);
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
    public T Guarded<T>(RangeId range, ReplicaAcceptor acceptor, Func<T> work, Func<T> otherwise)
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

    private async ValueTask<AppendAnswer> AppendAfterAsync(Task? before, RangeId range, AppendRequest request)
    {
        if (before is not null)
            await before.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
            );
        var (acceptor, isLost) = await host.FindAsync(range, request.Replica, byLeader: true);
        return Append(acceptor, isLost, range, there => there.Append(request))!;
    }

    /// <returns>Null when the replica stays busy for longer than <paramref name="timeout"/>.</returns>
    private AppendAnswer? Heartbeat(RangeHeartbeat heartbeat, TimeSpan timeout)
    {
        var finding = host.FindAsync(heartbeat.Range, heartbeat.Append.Replica, byLeader: true);
        if (!finding.IsCompletedSuccessfully)
        {
            finding.AsTask().Ignore();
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
            ApplyAsync(range, acceptor).Ignore();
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
