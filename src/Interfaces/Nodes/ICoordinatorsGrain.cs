using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Nodes;

/// <summary>A node's grain as it takes calls to its interactive transactions. Nodes before 0.5.0 lack it.</summary>
[Alias("graindb.coordinators")]
internal interface ICoordinatorsGrain : IGrainWithStringKey
{
    [Alias("ask")]
    Task<object?> AskCoordinatorAsync(CoordinatorCall call, TimeSpan timeout);
}
