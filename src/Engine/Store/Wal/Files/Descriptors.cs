using System.Runtime.InteropServices;

namespace GrainDb.Engine.Wal;

/// <summary>
/// The file descriptors of the process. A lack of them says nothing about a file, and it passes. The runtime needs
/// some too, for each thread and assembly, and may end the process without them. Windows has no such limit.
/// </summary>
internal static partial class Descriptors
{
    /// <summary>Every message about the lack has these words, also where only its text is passed on.</summary>
    public const string Reason = "too many files are open";

    /// <summary>With fewer free ones they are short, and the node keeps no further run open.</summary>
    public const int AmpleFree = 96;

    /// <summary>With fewer free ones, the node opens no further replica.</summary>
    public const int LeastFree = 24;

    // ENFILE and EMFILE, on Linux and macOS.
    private const int SystemTableFull = 23;
    private const int ProcessTableFull = 24;
    private const int GetFlags = 1;

    /// <summary>Raised when a file cannot be opened for the lack. Whoever can close files does.</summary>
    public static event EventHandler? RanOut;

    /// <summary>How many the process may have now.</summary>
    public static int Limit =>
        !OperatingSystem.IsWindows() && GetLimit(OperatingSystem.IsLinux() ? 7 : 8, out var limit) == 0 // RLIMIT_NOFILE
            ? (int)Math.Min(limit.Soft, int.MaxValue)
            : int.MaxValue;

    public static string Advice => $"{Reason}: the process may have {Limit}; raise that with ulimit -n or LimitNOFILE";

    /// <summary>
    /// Whether so many are free. It needs none itself. The system hands out the lowest number, so the search from the
    /// highest one ends soon.
    /// </summary>
    public static bool HasFree(int count)
    {
        if (OperatingSystem.IsWindows())
            return true;
        for (var number = Limit - 1; count > 0 && number >= 0; number--)
            count -= FCntl(number, GetFlags) < 0 ? 1 : 0;
        return count <= 0;
    }

    /// <exception cref="WalIOException">
    /// Fewer than <see cref="LeastFree"/> are free, also after closing files.
    /// </exception>
    public static void RequireFree(string path)
    {
        if (HasFree(LeastFree))
            return;
        CloseIdleFiles();
        if (!HasFree(LeastFree))
            throw Lack("open", path);
    }

    public static WalIOException Lack(string operation, string path, int errno = ProcessTableFull) =>
        new(operation, path, errno, errno == ProcessTableFull ? Advice : $"{Reason} in the whole system");

    public static bool IsLack(int errno) =>
        !OperatingSystem.IsWindows() && errno is SystemTableFull or ProcessTableFull;

    /// <summary>The call that has failed so has changed nothing.</summary>
    public static bool IsLack(Exception exception) => exception is WalIOException failed && IsLack(failed.Errno);

    public static void CloseIdleFiles() => RanOut?.Invoke(sender: null, EventArgs.Empty);

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out ResourceLimit limit);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int FCntl(int descriptor, int command);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct ResourceLimit(ulong Soft, ulong Hard);
}
