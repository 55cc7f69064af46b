namespace GrainDb.Interfaces.Changes;

/// <summary>Bounds of change feeds that several layers share.</summary>
public static class ChangeLimits
{
    /// <summary>Most changes of one answer of a range.</summary>
    public const int MaxChangesPerAnswer = 2_000;

    /// <summary>Most bytes of keys and values in one answer of a range.</summary>
    public const int MaxBytesPerAnswer = 1024 * 1024;

    /// <summary>
    /// Longest wait of a range for a change. Bounded because Orleans cannot move a grain with a waiting call to another
    /// node.
    /// </summary>
    public static readonly TimeSpan MaxRangeWait = TimeSpan.FromSeconds(10);

    /// <summary>A feed reports its progress at least this often.</summary>
    public static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);
}
