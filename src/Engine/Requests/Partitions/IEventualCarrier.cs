using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Partitions;

/// <summary>Carries requests about eventual partitions to other nodes. The node's host implements it.</summary>
internal interface IEventualCarrier
{
    /// <summary>
    /// The type of the request names the call, and <c>PartitionParts.AnswerAsync</c> lists them. A call that fails may
    /// throw anything, and may have had its effect.
    /// </summary>
    Task<TAnswer> CallAsync<TAnswer>(string node, RangeId partition, object request);

    /// <summary>Drops what it keeps for deleted partitions.</summary>
    void ForgetAll(Func<RangeId, bool> isGone) { }
}

/// <summary>Has a replica forget the conflicts that a write has won.</summary>
internal sealed record DismissRequest(ReadOnlyMemory<byte> Key, Dot Winner);

/// <summary>Has a replica compared with all others soon.</summary>
internal sealed record CompareRequest;
