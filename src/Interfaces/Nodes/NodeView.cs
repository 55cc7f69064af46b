using GrainDb.Interfaces.Ring;

namespace GrainDb.Interfaces.Nodes;

/// <summary>One node of the cluster.</summary>
/// <param name="Name">Stable name.</param>
/// <param name="Region">Region.</param>
/// <param name="Weight">Relative capacity.</param>
/// <param name="State">Topology state.</param>
/// <param name="Live">Whether it is active in the membership table.</param>
/// <param name="Incarnation">GUID of its data directory; null before its first report.</param>
/// <param name="Http">Its HTTP endpoint; null when it serves none.</param>
/// <param name="Silo">Its current silo address; null when it is down.</param>
/// <param name="Ranges">Number of ranges with a replica on it.</param>
/// <param name="Leads">Number of ranges that it leads; 0 when it does not answer.</param>
public sealed record NodeView(
    string Name,
    string Region,
    double Weight,
    NodeState State,
    bool Live,
    string? Incarnation,
    string? Http,
    string? Silo,
    int Ranges,
    int Leads
)
{
    /// <summary>The version of its program; null when it does not answer, or is too old to tell it.</summary>
    public string? Version { get; init; }

    /// <summary>Why it refuses writes for lack of memory; null when it does not, or does not answer.</summary>
    public string? MemoryFull { get; init; }

    /// <summary>Its memory and disk; null if it does not answer, or runs a release before 0.3.0.</summary>
    public StorageFigures? Storage { get; init; }

    /// <summary>Whether it keeps up; null if it does not answer, or runs a release before 0.7.0.</summary>
    public LoadFigures? Load { get; init; }

    /// <summary>Its settings that must be the same on every node; null when it is too old to tell them.</summary>
    public IReadOnlyDictionary<string, string>? Settings { get; init; }
}
