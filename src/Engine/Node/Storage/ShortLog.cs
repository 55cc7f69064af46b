using System.IO.Hashing;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Storage;

/// <summary>
/// Lets the log of an eventual replica or of the hints open with the rest, after it has lost its last records.
/// </summary>
internal static class ShortLog
{
    /// <summary>The opening cuts the damaged bytes off, so a copy of them stays until an operator deletes it.</summary>
    /// <param name="incarnation">The log's id.</param>
    /// <param name="loss">What the opening has found.</param>
    /// <param name="aside">How the copy's path begins. It ends with a hash, so a repeated call makes no other.</param>
    /// <param name="noteLoss">Runs before the slot stops proving the loss, so that no crash hides it.</param>
    /// <exception cref="IOException">The call may be repeated.</exception>
    public static void Accept(
        IWalFileSystem files,
        Guid incarnation,
        ShortLogException loss,
        string aside,
        Action noteLoss
    )
    {
        var directory = Path.GetDirectoryName(loss.File)!;
        var damaged = new SegmentFiles(files, directory, WalOptions.Default).Read(
            Path.GetFileName(loss.File),
            (bytes, _) => bytes.Span[(int)loss.Offset..].TrimEnd((byte)0).ToArray()
        );
        var copy = $"{aside}-{XxHash3.HashToUInt64(damaged):x16}";
        if (files.FileExists(copy))
            files.SyncDirectory(Path.GetDirectoryName(copy)!); // the earlier call may have failed just before this
        else if (damaged.Length > 0)
            DurableFile.Replace(files, copy, damaged);
        noteLoss();
        var end = new LogEnd(files, directory, incarnation, ends: null);
        end.Load(isDirectorySynced: false);
        end.Reset(loss.LastLsn);
    }
}
