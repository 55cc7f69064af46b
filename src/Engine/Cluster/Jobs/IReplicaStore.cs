using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs;

/// <summary>The replicas in a node's data directory, as jobs use them. Changes are durable when they return.</summary>
internal interface IReplicaStore
{
    /// <summary>The id of the data directory.</summary>
    Guid Incarnation { get; }

    /// <summary>The ranges of which the node has a replica, of any family.</summary>
    IEnumerable<RangeId> Ranges { get; }

    /// <summary>Null if the node has no replica of the range.</summary>
    StoredReplica? Find(RangeId range);

    /// <summary>Creates empty replicas, all or none. Returns why not, or null.</summary>
    Failure? Create(ReplicaCreation creation);

    /// <returns>The strong replica with this id; or null, and whether it will never be there again.</returns>
    ValueTask<FoundReplica> OpenAsync(RangeId range, Guid replica);

    /// <summary>Reserves room on the disk for a copy. Returns why there is none, or null.</summary>
    Failure? ReserveRoom(RoomRequest request);

    void ReleaseRoom(RangeId range);

    /// <summary>Why the disk has no room for so many bytes; null if it has.</summary>
    string? CheckRoom(long bytes);

    /// <summary>For that time the replica takes no records.</summary>
    void Freeze(RangeId range, TimeSpan span);

    /// <summary>Until the node restarts, the replica neither leads nor takes records.</summary>
    Task StopAsync(RangeId range);

    Task UnloadAsync(RangeId range, CancellationToken cancellationToken);

    /// <summary>Lets the files that damage has put aside outlive their replica.</summary>
    void KeepAside(RangeId range);

    /// <summary>Deletes all that the node has of a range which no longer exists.</summary>
    Task ForgetAsync(RangeId range);

    /// <exception cref="IOException">The replica cannot be opened.</exception>
    async Task<ReplicaAcceptor> RequireAsync(RangeId range, Guid replica) =>
        (await OpenAsync(range, replica)).Acceptor
        ?? throw new IOException($"the replica of range {range} cannot be opened");
}

/// <param name="Id">The replica's id.</param>
/// <param name="IsOpened">Whether it has ever had files.</param>
/// <param name="IsUnfilled">Whether it began without a vote, to be filled from a replica beside it.</param>
internal readonly record struct StoredReplica(Guid Id, bool IsOpened, bool IsUnfilled)
{
    /// <summary>Whether the last use found its files damaged or missing.</summary>
    public bool IsBroken => BrokenBy is not null;

    /// <summary>What it found, with the file; null if it is not broken.</summary>
    public string? BrokenBy { get; init; }

    /// <summary>Whether its deletion has begun.</summary>
    public bool IsRetired { get; init; }
}
