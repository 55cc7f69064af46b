using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Interfaces.Eventual;

/// <summary>A state that a replica did not store. Another node keeps it until the replica does.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Target">The replica that lacks it.</param>
/// <param name="Key">The user's key.</param>
/// <param name="State">The encoded state, with its original versions.</param>
/// <param name="Epoch">The coordinator's epoch when it read the state.</param>
[GenerateSerializer, Immutable, Alias("graindb.hint")]
public sealed record Hint(
    [property: Id(0)] RangeId Partition,
    [property: Id(1)] ReplicaDescriptor Target,
    [property: Id(2)] ReadOnlyMemory<byte> Key,
    [property: Id(3)] ReadOnlyMemory<byte> State,
    [property: Id(4)] long Epoch
);

/// <summary>The outcome of a hint.</summary>
public enum HintOutcome : byte
{
    /// <summary>The node stored it durably.</summary>
    Stored,

    /// <summary>The node has too many hints, or no free memory.</summary>
    OverQuota,

    /// <summary>The node no longer accepts hints of this epoch for the partition.</summary>
    OldEpoch,

    /// <summary>The node cannot write now.</summary>
    Unable,
}

/// <summary>Answer to a <see cref="Hint"/>.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Detail">Why the node did not store it; empty when it did.</param>
[GenerateSerializer, Immutable, Alias("graindb.hint-answer")]
public sealed record HintAnswer([property: Id(0)] HintOutcome Outcome, [property: Id(1)] string Detail);

/// <summary>Asks a node to refuse hints of a partition that are older than an epoch.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Epoch">The node durably refuses hints below this epoch from now on.</param>
[GenerateSerializer, Immutable, Alias("graindb.close-hints")]
public sealed record CloseHintsRequest([property: Id(0)] RangeId Partition, [property: Id(1)] long Epoch);

/// <summary>Answer to <see cref="CloseHintsRequest"/>.</summary>
/// <param name="IsClosed">Whether the node refuses them now.</param>
/// <param name="Outstanding">Number of hints below the epoch that the node still has.</param>
[GenerateSerializer, Immutable, Alias("graindb.close-hints-answer")]
public sealed record CloseHintsAnswer([property: Id(0)] bool IsClosed, [property: Id(1)] int Outstanding);
