using System.Globalization;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>
/// The file names in a replica's directory. Recovery deletes files whose names end in <see cref="TemporarySuffix"/>.
/// </summary>
internal static class WalFileNames
{
    public const string TemporarySuffix = ".tmp";
    public const string Probe = "probe" + TemporarySuffix;
    public const string HardStateA = "hard-state-a";
    public const string HardStateB = "hard-state-b";
    public const string End = "log-end";
    public const string SuffixTruncation = "truncate-suffix";
    public const string Discard = "discard";
    public const string InstallCheckpoint = "install.ckpt";
    public const string InstallSegment = "install.log";

    private const string AsidePrefix = "aside-";
    private const string SegmentPrefix = "wal-";
    private const string SegmentSuffix = ".log";
    private const string CheckpointPrefix = "checkpoint-";
    private const string CheckpointSuffix = ".ckpt";
    private const string CopySuffix = ".copy"; // sorts after the checkpoint, as it was written after it
    private const string RunPrefix = "run-";
    private const string RunSuffix = ".run";
    private const string DamagedSuffix = ".damaged";
    private const int Digits = 20;

    public static string Segment(Lsn firstLsn) =>
        SegmentPrefix + firstLsn.Value.ToString("D20", CultureInfo.InvariantCulture) + SegmentSuffix;

    public static string Checkpoint(Lsn lsn) =>
        CheckpointPrefix + lsn.Value.ToString("D20", CultureInfo.InvariantCulture) + CheckpointSuffix;

    /// <summary>The name of a second file with the same content as a checkpoint.</summary>
    public static string CheckpointCopy(Lsn lsn) => Path.ChangeExtension(Checkpoint(lsn), CopySuffix);

    /// <summary>No segment begins at the highest LSN: that name belongs to the <c>StopSegment</c>.</summary>
    public static bool TryParseSegment(string name, out Lsn firstLsn) =>
        TryParse(name, SegmentPrefix, SegmentSuffix, out firstLsn) && firstLsn.Value != ulong.MaxValue;

    public static bool TryParseCheckpoint(string name, out Lsn lsn) =>
        TryParse(name, CheckpointPrefix, CheckpointSuffix, out lsn)
        || TryParse(name, CheckpointPrefix, CopySuffix, out lsn);

    public static string Run(long id) => RunPrefix + id.ToString("D20", CultureInfo.InvariantCulture) + RunSuffix;

    /// <summary>The name of an empty file which says that a file of a run is damaged.</summary>
    public static string DamagedRun(long id) => Path.ChangeExtension(Run(id), DamagedSuffix);

    public static bool TryParseRun(string name, out long id) => TryParseRun(name, RunSuffix, out id);

    public static bool TryParseDamagedRun(string name, out long id) => TryParseRun(name, DamagedSuffix, out id);

    public static bool IsTemporary(string name) =>
        name.EndsWith(TemporarySuffix, StringComparison.Ordinal)
        && (
            name.StartsWith(SegmentPrefix, StringComparison.Ordinal)
            || name.StartsWith(CheckpointPrefix, StringComparison.Ordinal)
            || name
                is SuffixTruncation + TemporarySuffix
                    or Discard + TemporarySuffix
                    or Probe
                    or InstallCheckpoint + TemporarySuffix
        );

    /// <summary>
    /// Whether a file belongs to the log or its checkpoints, including unfinished changes. Hard states and the mark of
    /// a discard do not.
    /// </summary>
    public static bool IsPartOfLog(string name) =>
        TryParseSegment(name, out _)
        || TryParseCheckpoint(name, out _)
        || TryParseRun(name, out _)
        || TryParseDamagedRun(name, out _)
        || IsTemporary(name)
        || name is End or SuffixTruncation or InstallCheckpoint or InstallSegment;

    /// <summary>The name of a damaged file that was put aside. The log ignores it.</summary>
    public static string Aside(string name) => AsidePrefix + name;

    public static bool IsAside(string name) => name.StartsWith(AsidePrefix, StringComparison.Ordinal);

    /// <summary>Whether a discard has put a file aside. A salvage puts a number before the old name.</summary>
    public static bool IsDiscarded(string name) => IsAside(name) && IsPartOfLog(name[AsidePrefix.Length..]);

    private static bool TryParseRun(string name, string suffix, out long id)
    {
        var isRun = TryParse(name, RunPrefix, suffix, out var number);
        id = (long)number.Value;
        return isRun;
    }

    private static bool TryParse(string name, string prefix, string suffix, out Lsn lsn)
    {
        lsn = Lsn.Zero;
        if (name.Length != prefix.Length + Digits + suffix.Length)
            return false;
        if (!name.StartsWith(prefix, StringComparison.Ordinal) || !name.EndsWith(suffix, StringComparison.Ordinal))
            return false;
        if (
            !ulong.TryParse(
                name.AsSpan(prefix.Length, Digits),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out var value
            )
        )
            return false;
        lsn = new(value);
        return true;
    }
}
