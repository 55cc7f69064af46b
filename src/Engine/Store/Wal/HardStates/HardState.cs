using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>What a replica must remember in addition to its log.</summary>
/// <param name="PromisedEpoch">The replica accepts no records of lower epochs.</param>
/// <param name="PromisedNode">
/// The node of the candidate that got the promise; empty before the first promise. At most 255 bytes of UTF-8.
/// </param>
/// <param name="PromisedNonce">The candidate's nonce. It distinguishes several campaigns of the same node.</param>
/// <param name="ReplicaState">Member, recovering or broken, in the owner's numbering.</param>
/// <param name="Extension">The owner's own data, at most <see cref="HardStateFile.MaxExtensionBytes"/> bytes.</param>
internal sealed record HardState(
    Epoch PromisedEpoch,
    string PromisedNode,
    Guid PromisedNonce,
    byte ReplicaState,
    ReadOnlyMemory<byte> Extension
);
