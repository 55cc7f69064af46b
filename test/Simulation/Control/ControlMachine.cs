using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Control;

/// <summary>What outlives the processes of a node. The manifest and the catalog's place change atomically.</summary>
internal sealed class ControlMachine(string name, string region, Guid incarnation, ClockFaults clocks)
{
    public string Name => name;

    public string Region => region;

    public Guid Incarnation => incarnation;

    public ClockFaults Clocks => clocks;

    public FaultyFileSystem Disk { get; set; } = new();

    public Dictionary<RangeId, PlannedReplica> Manifest { get; } = [];

    public HashSet<Guid> Opened { get; } = [];

    public HashSet<Guid> Removed { get; } = [];

    public MetaKnowledge Catalog { get; set; } = null!;
}
