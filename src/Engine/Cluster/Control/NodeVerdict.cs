namespace GrainDb.Engine.Control;

/// <summary>The health of one node.</summary>
internal readonly record struct NodeVerdict
{
    public Liveness Liveness { get; init; }

    /// <summary>Its newest instance; null if it was never seen up.</summary>
    public string? Instance { get; init; }

    public bool IsStopping { get; init; }

    public bool HasWrongClock { get; init; }

    /// <summary>It returned less than <see cref="ControlOptions.SettlingTime"/> ago.</summary>
    public bool IsSettling { get; init; }

    /// <summary>It belongs to the membership of another region.</summary>
    public bool IsRemote { get; init; }

    /// <summary>Its region, if no node of that answers; otherwise null.</summary>
    public string? CutOffRegion { get; init; }

    public bool IsCutOff => CutOffRegion is not null;

    /// <summary>The membership counts it as up, whether it answers or not.</summary>
    public bool IsUp => Liveness is not (Liveness.Dead or Liveness.Lost);

    public bool IsSuspected => Liveness is Liveness.Suspected or Liveness.Silent;

    public bool IsSilent => Liveness is Liveness.Silent;
}

internal enum Liveness
{
    /// <summary>It is not active in the membership table, or its link is down.</summary>
    Dead,

    /// <summary>It has been dead for so long that other nodes get its replicas.</summary>
    Lost,

    Answering,

    /// <summary>See <see cref="ControlOptions.RoundsUntilSuspected"/>.</summary>
    Suspected,

    /// <summary>See <see cref="ControlOptions.RoundsUntilSilent"/>.</summary>
    Silent,
}
