using GrainDb.Engine.Replication;

namespace GrainDb.Engine.Jobs;

/// <summary>What a node answers when it is asked for one of its replicas.</summary>
/// <param name="Acceptor">The open replica; null if it cannot be used.</param>
/// <param name="IsLost">See <see cref="Lost"/>.</param>
internal readonly record struct FoundReplica(ReplicaAcceptor? Acceptor, bool IsLost = false)
{
    /// <summary>The replica cannot be used at the moment, but may come back.</summary>
    public static FoundReplica NotNow => new(Acceptor: null);

    /// <summary>The replica will never be there again, so another one must take its place.</summary>
    public static FoundReplica Lost => new(Acceptor: null, IsLost: true);
}
