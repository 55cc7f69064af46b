using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Connects a replica of an eventual partition with the others, and with nodes that store hints. Null means that no
/// answer came in time; the request may have been processed, or may still be. Requests may be lost, repeated or arrive
/// out of order. Implementations do not throw.
/// </summary>
internal interface IEventualTransport
{
    /// <summary>Whether calling a node makes sense now. A wrong answer only costs time.</summary>
    bool IsReachable(string node);

    /// <summary>Sends states to merge.</summary>
    Task<MergeAnswer?> MergeAsync(RangeId partition, ReplicaDescriptor to, MergeRequest request);

    /// <summary>Reads the state of a key.</summary>
    Task<StateAnswer?> ReadAsync(RangeId partition, ReplicaDescriptor to, StateRequest request);

    /// <summary>Begins a comparison.</summary>
    Task<ExchangeAnswer?> OpenExchangeAsync(RangeId partition, ReplicaDescriptor to, ExchangeRequest request);

    /// <summary>Reads children of nodes of the hash tree.</summary>
    Task<TreeAnswer?> GetTreeAsync(RangeId partition, ReplicaDescriptor to, TreeRequest request);

    /// <summary>Reads the keys of a leaf.</summary>
    Task<LeafAnswer?> GetLeafAsync(RangeId partition, ReplicaDescriptor to, LeafRequest request);

    /// <summary>Reads the states of several keys.</summary>
    Task<StatesAnswer?> GetStatesAsync(RangeId partition, ReplicaDescriptor to, StatesRequest request);

    /// <summary>Reads a page of all states.</summary>
    Task<StatesPage?> ExportAsync(RangeId partition, ReplicaDescriptor to, StatesExport request);

    /// <summary>Sends a step of a tombstone collection round.</summary>
    Task<RoundAnswer?> StepAsync(RangeId partition, ReplicaDescriptor to, RoundRequest request);

    /// <summary>Asks for the result of a repeatable write.</summary>
    Task<RequestAnswer?> FindRequestAsync(RangeId partition, ReplicaDescriptor to, RequestQuery query);

    /// <summary>Gives a hint to a node, which may be this one.</summary>
    Task<HintAnswer?> StoreHintAsync(string node, Hint hint);

    /// <summary>
    /// Notes that a replica has missed a state and gets no hint. A comparison should follow as soon as its node can be
    /// reached.
    /// </summary>
    void NoteMissed(RangeId partition, ReplicaDescriptor replica);

    /// <summary>Deletes hints of a partition on a node, which may be this one.</summary>
    Task<CloseHintsAnswer?> CloseHintsAsync(string node, CloseHintsRequest request);
}
