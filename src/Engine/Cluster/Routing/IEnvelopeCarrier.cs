using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Routing;

/// <summary>
/// How a host takes envelopes to other nodes. One may be late or lost, and nobody is told. None is repeated.
/// </summary>
internal interface IEnvelopeCarrier
{
    /// <summary>Whether a node is near, and gets envelopes directly.</summary>
    bool Reaches(string node);

    /// <summary>Names the process that runs a node; null if it is down.</summary>
    object? ProcessOf(string node);

    void Send(string node, Envelope envelope);
}
