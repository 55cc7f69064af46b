using GrainDb.Engine.Wal;

namespace GrainDb.Cli.Files;

/// <summary>
/// The file of an export. It takes its name only when it is whole, so a failed export leaves the previous one alone.
/// </summary>
internal sealed class ExportFile : IDisposable
{
    private readonly string _path;

    /// <summary>Null if the rows go straight to the path.</summary>
    private readonly string? _partial;

    private bool _isComplete;

    public ExportFile(string path)
    {
        var file = new FileInfo(path);
        // Devices and pipes must not be replaced, and .NET shows them as empty files. A link may lead to one, as
        // /dev/stdout does.
        var target =
            (file.LinkTarget is null ? null : file.ResolveLinkTarget(returnFinalTarget: true)) as FileInfo ?? file;
        _path = target.FullName;
        var exists = PathStatus.IsFile(_path);
        if (exists ? target.Length == 0 : file.LinkTarget is not null)
        {
            Stream = File.Open(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
            return;
        }

        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (exists && !OperatingSystem.IsWindows())
            options.UnixCreateMode = target.UnixFileMode;
        _partial = $"{_path}.{Random.Shared.Next():x8}.partial";
        Stream = File.Open(_partial, options);
    }

    public FileStream Stream { get; }

    public void Complete()
    {
        Stream.Flush();
        if (_partial is not null)
            Sync(_partial);
        Stream.Dispose();
        if (_partial is not null)
            FilesInUse.Repeat(() => File.Move(_partial, _path, overwrite: true));
        _isComplete = true;
    }

    public void Dispose()
    {
        try
        {
            Stream.Dispose(); // throws on a full disk
        }
        finally
        {
            if (_partial is not null)
                FilesInUse.TryRepeat(() => File.Delete(_partial));
            else if (!_isComplete && new FileInfo(_path) is { Exists: true, Length: > 0 })
                // A plain file after all, as from mktemp: its first rows would pass for a whole export.
                File.WriteAllBytes(_path, []);
        }
    }

    /// <summary>FileStream does not report a failed fsync, and the previous export goes next.</summary>
    private void Sync(string path)
    {
        const int invalidArgument = 22;
        var notSupported = OperatingSystem.IsMacOS() ? 45 : 95;
        try
        {
            NativeCalls.Sync(Stream.SafeFileHandle, path);
        }
        catch (WalIOException exception)
            when (!OperatingSystem.IsWindows()
                && (exception.Errno == invalidArgument || exception.Errno == notSupported)
            )
        {
            // The file system has no syncs.
        }
    }
}
