namespace GrainDb.Simulation.Cluster;

/// <summary>
/// Who chooses the leaders of the clients' ranges while things break. Afterwards the control plane does.
/// </summary>
internal enum LeaderChoice
{
    /// <summary>The control plane. The ranges must then serve soon after everything was mended.</summary>
    ControlPlane,

    /// <summary>The control plane, and a director that interferes at random.</summary>
    Both,

    /// <summary>A director and a scenario. Safety must not depend on a supervisor.</summary>
    Director,

    /// <summary>Only the script of a transcript.</summary>
    Script,
}
