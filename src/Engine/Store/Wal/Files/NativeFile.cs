using Microsoft.Win32.SafeHandles;

namespace GrainDb.Engine.Wal;

/// <summary>
/// A file of <see cref="NativeFileSystem"/>. .NET does the reads and writes, whose errors it reports; syncs are system
/// calls.
/// </summary>
internal sealed class NativeFile : IWalFile
{
    /// <summary>The mode of new files, however much the umask permits.</summary>
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>It only owns the handle. <c>File.OpenHandle</c> cannot give a new file its mode.</summary>
    private readonly FileStream _stream;

    private readonly SafeFileHandle _handle;

    private NativeFile(string path, FileStream stream) =>
        (Path, _stream, _handle) = (path, stream, stream.SafeFileHandle);

    public string Path { get; }

    public long Length => NativeErrors.Run("fstat", Path, _ => RandomAccess.GetLength(_handle));

    // With FileShare.Delete, Windows can rename and delete a file that is open. No rename can replace it there.
    public static NativeFile Open(string path, FileMode mode, FileAccess access)
    {
        var options = new FileStreamOptions
        {
            Mode = mode,
            Access = access,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (mode == FileMode.Create && !OperatingSystem.IsWindows())
            options.UnixCreateMode = OwnerOnly;
        return FilesInUse.Repeat(() =>
            NativeErrors.Run("open", path, p => new NativeFile(p, new FileStream(p, options)))
        );
    }

    public int Read(long offset, Span<byte> destination)
    {
        var total = 0;
        try
        {
            while (total < destination.Length)
            {
                var read = RandomAccess.Read(_handle, destination[total..], offset + total);
                if (read == 0)
                    break;
                total += read;
            }
        }
        catch (Exception exception) when (NativeErrors.IsFileError(exception))
        {
            throw NativeErrors.Translate("pread", Path, exception);
        }

        return total;
    }

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        try
        {
            RandomAccess.Write(_handle, source, offset);
        }
        catch (Exception exception) when (NativeErrors.IsFileError(exception))
        {
            throw NativeErrors.Translate("pwrite", Path, exception);
        }
    }

    public void Preallocate(long length)
    {
        var present = Length;
        if (length > present)
            NativeCalls.Allocate(this, _handle, Path, present, length);
    }

    /// <summary>Only on Linux. Returns false if the disk is full.</summary>
    public bool TryFillHoles()
    {
        try
        {
            // A file system that cannot allocate keeps its holes: zeros would overwrite the records.
            NativeCalls.TryAllocateLinux(_handle, Path, present: 0, Length);
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    public void SetLength(long length) =>
        NativeErrors.Run("ftruncate", Path, _ => RandomAccess.SetLength(_handle, length));

    public void SyncData() => NativeCalls.SyncData(_handle, Path);

    public void Sync() => NativeCalls.Sync(_handle, Path);

    public void Dispose() => _stream.Dispose();
}
