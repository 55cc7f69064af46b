using System.Collections.Concurrent;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// Decides when a replica reads its state into memory. A follower promises and appends without it, so its state can
/// wait: leaders load their own first, elections on this node go first, and replicas on other nodes of the same machine
/// get a moment too. One follower loads at a time, so that a node that has just started still answers.
/// A follower without room in memory waits for it.
/// </summary>
internal sealed class StateLoading(IScheduler scheduler, TimeProvider time, ILogger<StateLoading> logger)
{
    /// <summary>How long a follower waits before it loads, at most for elections, and after an error.</summary>
    private static readonly TimeSpan LoadDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(50);

    private readonly AsyncLock _loading = new();
    private readonly ConcurrentDictionary<RangeLeader, bool> _elections = new();

    /// <summary>Runs an election. Followers wait for it, unless it fills a replica, which may take minutes.</summary>
    public async Task<Failure?> ElectAsync(RangeLeader leader)
    {
        _elections[leader] = true;
        try
        {
            return await scheduler.RunAsync(leader.StartAsync).Unwrap();
        }
        finally
        {
            _elections.TryRemove(leader, out _);
        }
    }

    /// <summary>
    /// Loads a replica that was just opened, and applies what it knows to be committed, unless it is closed while it
    /// waits for other loads.
    /// </summary>
    /// <param name="slot">Its place.</param>
    /// <param name="acceptor">The replica.</param>
    /// <param name="onBroken">Called with the reason when its state cannot be used.</param>
    public async Task LoadAsync(ReplicaSlot slot, ReplicaAcceptor acceptor, Action<string> onBroken)
    {
        await Task.Delay(LoadDelay, time);
        while (
            slot.Acceptor == acceptor
            && slot.Broken is null
            && (!acceptor.Replica.IsLoaded || acceptor.Applier.HasUnapplied)
        )
        {
            if (slot.Range != RangeId.Meta && acceptor.Replica.ReserveLoad() is not null)
            {
                await Task.Delay(LoadDelay, time); // the node unloads idle ranges meanwhile
                continue;
            }

            using var locked = await _loading.EnterAsync();
            try
            {
                for (
                    var waited = TimeSpan.Zero;
                    _elections.Keys.Any(leader => !leader.IsFillingPeer) && waited < LoadDelay;
                    waited += Round
                )
                    await Task.Delay(Round, time);
                await scheduler.RunAsync(acceptor.Load);
                return;
            }
            catch (Exception exception) when (OutOfMemory.IsCause(exception))
            {
                acceptor.Replica.DropState();
                onBroken(OutOfMemory.Reason);
            }
            catch (Exception exception)
                when (exception is WalBrokenException or WalCorruptionException or InvalidDataException)
            {
                onBroken(exception.Message);
            }
            catch (Exception exception)
                when (exception
                        is ObjectDisposedException
                            or IOException
                            or LogReplacedException
                            or LogTruncatedException
                )
            {
                if (slot.Acceptor == acceptor)
                    ReplicaHostLog.NotOpened(logger, acceptor.Replica.Range, exception.Message);
                await Task.Delay(LoadDelay, time);
            }
            catch (Exception exception)
            {
                onBroken(exception.ToString()); // nobody waits for this task: its failure would go unnoticed
            }
        }
    }
}
