using GrainDb.Engine.Records;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Simulation.Clients;

/// <summary>Lets the simulated clients mix packed writes with ordinary ones.</summary>
internal static class PackedPuts
{
    /// <summary>Packs about half of all requests. A value decides, so that the seeds draw no further number.</summary>
    public static IReadOnlyList<TransactWrite> OfEverySecond(IEnumerable<TransactWrite> puts)
    {
        TransactWrite[] ordinary = [.. puts];
        if (ordinary[0].Write.Value.Span[^1] % 2 == 0)
            return ordinary;
        var packed = new PackedWritesBuilder(ordinary[0].Keyspace);
        foreach (var put in ordinary.OrderBy(put => put.Write.Key, KeyComparer.Instance))
            packed.Put(put.Write.Key.Span, put.Write.Value.Span);
        return packed.Build();
    }
}
