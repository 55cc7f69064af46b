using System.Collections.Concurrent;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// Calls this node's replicas for their leaders, and applies what is committed after the answers have left.
/// </summary>
internal sealed class FollowerWork
{
    private readonly ReplicaHost _host;
    private readonly ConcurrentQueue<ReplicaAcceptor> _unapplied = new();
    private readonly SharedWork _applying;

    public FollowerWork(ReplicaHost host, IScheduler scheduler) =>
        (_host, _applying) = (host, new(scheduler.Post, ApplyAll, scheduler.GiveWay));

    /// <summary>
    /// Calls a replica. It breaks when its disk fails, memory runs out, or records contradict what is committed.
    /// </summary>
    /// <returns>Null if it cannot answer.</returns>
    public T? Guarded<TState, T>(ReplicaAcceptor acceptor, TState state, Func<ReplicaAcceptor, TState, T?> work)
        where T : class
    {
        var range = acceptor.Replica.Range;
        try
        {
            return work(acceptor, state);
        }
        catch (Exception exception) when (OutOfMemory.IsCause(exception))
        {
            acceptor.Replica.DropState();
            _host.MarkBroken(range, acceptor, OutOfMemory.Reason, mayReopen: true);
        }
        catch (Exception exception)
            when (exception is WalBrokenException or WalCorruptionException or InvalidDataException)
        {
            _host.MarkBroken(range, acceptor, exception.Message, mayReopen: exception is not InvalidDataException);
        }
        catch (Exception exception)
            when (exception is ObjectDisposedException or IOException or LogTruncatedException or LogReplacedException)
        {
            // It was just closed, or cannot write now. The next call opens it again.
        }

        return null;
    }

    public void ApplyLater(ReplicaAcceptor acceptor)
    {
        if (!acceptor.Applier.HasUnapplied)
            return;
        _unapplied.Enqueue(acceptor);
        _applying.Request();
    }

    /// <summary>
    /// Those behind a replica with a backlog are left to the run that the next append or heartbeat starts.
    /// </summary>
    private void ApplyAll()
    {
        try
        {
            while (_unapplied.TryDequeue(out var acceptor))
                Apply(acceptor);
        }
        catch (OutOfMemoryException)
        {
            OutOfMemory.CountSwallowed();
        }
    }

    private void Apply(ReplicaAcceptor acceptor)
    {
        try
        {
            Guarded(acceptor, 0, static (there, _) =>
            {
                there.ApplyCommitted();
                return there;
            });
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // It would go on to acknowledge records that it never applies.
            _host.MarkBroken(acceptor.Replica.Range, acceptor, $"applying failed: {exception}", mayReopen: false);
        }
    }
}
