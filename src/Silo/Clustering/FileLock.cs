using GrainDb.Engine.Time;
using Microsoft.Win32.SafeHandles;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// An exclusive lock on a file. The operating system releases it when the process ends, however it ends. .NET takes it
/// by <c>flock</c> on Unix if a file is opened with <see cref="FileShare.None"/>, and by a share mode on Windows. The
/// lock belongs to the open file, so it also works within one process.
/// </summary>
internal sealed class FileLock : IDisposable
{
    private const int LinuxWouldBlock = 11;
    private const int DarwinWouldBlock = 35;
    private const int WindowsSharingViolation = unchecked((int)0x80070020);

    /// <summary>On Windows, a reader that allows writers must not count as the holder of the lock.</summary>
    private static readonly FileShare Exclusive = OperatingSystem.IsWindows() ? FileShare.Read : FileShare.None;

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(16));

    private readonly SafeFileHandle _handle;

    private FileLock(string path, SafeFileHandle handle)
    {
        Path = path;
        _handle = handle;
    }

    public string Path { get; }

    /// <summary>Takes the lock and creates the file if needed. Returns null if the file is locked.</summary>
    /// <exception cref="IOException">The file cannot be opened for another reason.</exception>
    public static FileLock? TryTake(string path)
    {
        try
        {
            return new FileLock(path, File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, Exclusive));
        }
        catch (IOException exception) when (IsLocked(exception))
        {
            return null;
        }
    }

    /// <summary>
    /// Takes the lock, and retries for <paramref name="timeout"/> with growing pauses. Processes keep the lock for a
    /// few milliseconds, so a timeout means that the process with the lock is stopped.
    /// </summary>
    /// <exception cref="TimeoutException">The file stayed locked.</exception>
    public static async Task<FileLock> TakeAsync(string path, TimeSpan timeout, TimeProvider time)
    {
        var budget = new TimeBudget(time, timeout);
        for (var failed = 1; ; failed++)
        {
            if (TryTake(path) is { } taken)
                return taken;
            if (budget.IsOver)
                throw new TimeoutException(
                    $"{path} has been locked by another process for more than {timeout.TotalSeconds} s; "
                        + "is a node's process stopped?"
                );
            await Task.Delay(Pauses.After(failed, Random.Shared.NextDouble()), time);
        }
    }

    /// <summary>
    /// Whether the file exists and is locked. Checks with a shared lock, so that concurrent checks do not find each
    /// other. Throws if it cannot check, because false would mean that the process with the lock has ended.
    /// </summary>
    public static bool IsHeld(string path)
    {
        try
        {
            using var handle = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.Read);
            return false;
        }
        catch (FileNotFoundException)
        {
            return false;
        }
        catch (IOException exception) when (IsLocked(exception))
        {
            return true;
        }
    }

    /// <summary>Writes a note for people into the locked file.</summary>
    public void Write(string text)
    {
        RandomAccess.SetLength(_handle, 0);
        RandomAccess.Write(_handle, System.Text.Encoding.UTF8.GetBytes(text), 0);
    }

    public void Dispose() => _handle.Dispose();

    private static bool IsLocked(IOException exception) =>
        exception.HResult is LinuxWouldBlock or DarwinWouldBlock or WindowsSharingViolation;
}
