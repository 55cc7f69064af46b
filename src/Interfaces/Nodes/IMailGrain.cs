using Orleans.Concurrency;

namespace GrainDb.Interfaces.Nodes;

/// <summary>A node's grain as it takes envelopes. Nodes before 0.4.0 lack it.</summary>
[Alias("graindb.mail")]
internal interface IMailGrain : IGrainWithStringKey
{
    [Alias("deliver"), OneWay]
    Task DeliverAsync(Envelope envelope);
}
