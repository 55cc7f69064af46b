using System.Collections.Concurrent;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Grains.Replicas;

/// <summary>Sends each envelope as one one-way grain call.</summary>
internal sealed class EnvelopeCarrier(IGrainFactory grains, LiveNodes live, ReplicationOptions options)
    : IEnvelopeCarrier
{
    /// <summary>Making a reference to a grain costs as much as a short call.</summary>
    private readonly ConcurrentDictionary<string, IMailGrain> _references = new(StringComparer.Ordinal);

    /// <summary>Far nodes get their appends in a pipeline, whose order envelopes would not keep.</summary>
    public bool Reaches(string node) =>
        live.FindInRegion(node) is not null && live.LeastRoundTripTo(node) < options.LongRoundTrip;

    public object? ProcessOf(string node) => live.FindInRegion(node);

    public void Send(string node, Envelope envelope)
    {
        try
        {
            if (live.FindInRegion(node) is not null)
                _references
                    .GetOrAdd(node, static (name, factory) => factory.GetGrain<IMailGrain>(name), grains)
                    .DeliverAsync(envelope)
                    .Ignore();
        }
        catch (Exception)
        {
            // The envelope is lost, and its tickets end without an answer.
        }
    }
}
