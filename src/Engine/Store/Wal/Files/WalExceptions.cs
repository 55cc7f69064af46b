using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <summary>A system call on a file failed for a reason other than a full disk.</summary>
internal sealed class WalIOException : IOException
{
    /// <summary>Names the call, the file and the error number of the system.</summary>
    public WalIOException(string operation, string path, int errno, string reason)
        : base($"{operation} failed on {path}: {reason} (error {errno})")
    {
        Operation = operation;
        Path = path;
        Errno = errno;
    }

    /// <summary>The call, for example <c>fdatasync</c>.</summary>
    public string Operation { get; }

    /// <summary>The file or directory.</summary>
    public string Path { get; }

    /// <summary>The system's error number; 0 when there was none.</summary>
    public int Errno { get; }

    /// <summary>Whether the system refused the call because of an open file. Then nothing has changed.</summary>
    internal bool IsInUse { get; init; }

    /// <summary>Whether .NET has reported a lack of permission.</summary>
    internal bool IsDenied { get; init; }

    /// <summary>Whether a failure comes from a call on a file, and so proves no damage.</summary>
    internal static bool IsCause(Exception? exception) =>
        exception is IOException || (exception is WalBrokenException && IsCause(exception.InnerException));
}

/// <summary>
/// The disk is full. If the log throws this, nothing of the batch was written, and a later append tries again.
/// </summary>
internal sealed class DiskFullException : IOException
{
    /// <summary>Names the file that could not grow.</summary>
    public DiskFullException(string path, string reason)
        : base($"disk full: {path}: {reason}") => Path = path;

    /// <summary>The file that could not grow.</summary>
    public string Path { get; }
}

/// <summary>
/// A file is damaged in a way that no crash can cause. The replica may have lost acknowledged data, so it must not
/// vote, and the other replicas restore it.
/// </summary>
internal class WalCorruptionException : Exception
{
    /// <summary>Names file, offset and reason.</summary>
    public WalCorruptionException(string file, long offset, string reason)
        : base($"corruption in {file} at offset {offset}: {reason}")
    {
        File = file;
        Offset = offset;
        Reason = reason;
    }

    /// <summary>The versions that a damaged block of a run had; null for other files.</summary>
    internal KeyGap? Gap { get; init; }

    /// <summary>Whether the replica's directory is missing or empty. It may come back with sound files.</summary>
    internal bool LacksAllFiles { get; init; }

    /// <summary>The damaged file, or the directory if a file is missing.</summary>
    public string File { get; }

    /// <summary>Byte offset of the first damage; 0 if the whole file is wrong.</summary>
    public long Offset { get; }

    /// <summary>What is wrong.</summary>
    public string Reason { get; }
}

/// <summary>
/// A log is sound, but ends before records that were durable. Nothing was changed. An owner that has durably noted the
/// loss can lower the slot (<see cref="LogEnd"/>), and go on with the rest.
/// </summary>
internal sealed class ShortLogException(string file, long offset, string reason)
    : WalCorruptionException(file, offset, reason)
{
    /// <summary>The last record that the log still has.</summary>
    public Lsn LastLsn { get; init; }
}

/// <summary>
/// A newer program wrote the file in a format that this program cannot read. The replica is unusable for this program,
/// but nothing is lost, and nothing may be deleted.
/// </summary>
internal sealed class UnknownFormatException : WalCorruptionException
{
    /// <summary>Names the file and the version.</summary>
    public UnknownFormatException(string file, int version)
        : base(file, 0, $"unknown format version {version}; a newer program wrote this file") { }

    /// <summary>For bytes that have the right checksum, and that this program cannot decode.</summary>
    internal UnknownFormatException(string file, InvalidDataException unknown)
        : base(file, 0, $"{unknown.Message}; a newer program wrote this file") { }

    /// <inheritdoc/>
    public override string Message => $"{File}: {Reason}";
}

/// <summary>
/// A write or sync has failed, which ends the log's service. It is unknown what the failed batch left on the disk.
/// Repeating an fsync proves nothing, because the kernel may have dropped the dirty pages.
/// </summary>
internal sealed class WalBrokenException : Exception
{
    /// <summary>Names the reason.</summary>
    public WalBrokenException(string reason, Exception? cause)
        : base($"the log is broken: {reason}", cause) => Reason = reason;

    /// <summary>The first failure.</summary>
    public string Reason { get; }
}

/// <summary>A reader asked for records that the log has already deleted.</summary>
internal sealed class LogTruncatedException : Exception
{
    /// <summary>Names the oldest record that is left.</summary>
    public LogTruncatedException(Lsn firstLsn)
        : base($"the log begins at LSN {firstLsn}") => FirstLsn = firstLsn;

    /// <summary>The oldest record that is left.</summary>
    public Lsn FirstLsn { get; }
}

/// <summary>
/// The log's suffix was truncated, or a snapshot replaced the log, during a read or a checkpoint. What was read before
/// is correct. Begin again.
/// </summary>
internal sealed class LogReplacedException : InvalidOperationException
{
    /// <summary>Creates the exception.</summary>
    public LogReplacedException()
        : base("the log was truncated or replaced by a snapshot during the operation; begin again") { }
}

/// <summary>Another process uses the data directory.</summary>
internal sealed class DirectoryLockedException : IOException
{
    /// <summary>Names the directory.</summary>
    public DirectoryLockedException(string directory)
        : base($"the data directory {directory} is in use by another process") => Directory = directory;

    /// <summary>The directory.</summary>
    public string Directory { get; }
}
