namespace GrainDb.Engine.Wal;

/// <summary>
/// Windows refuses to rename or delete a file that another program has open, as virus scanners and indexers do for a
/// moment. A refused call has changed nothing, so it is repeated. Every rename and delete of the product goes through
/// this class.
/// </summary>
/// <remarks>
/// The machines see only a slow call. A deletion on which no later step relies does not wait, but is repeated later
/// (<see cref="Leftovers"/>). Windows reports an open target of a rename as denied access, so a real lack of permission
/// shows only after <see cref="LongestWait"/>.
/// </remarks>
internal static class FilesInUse
{
    // Windows denies access if the target of a rename is open, or a file below a directory that is renamed.
    private const int AccessDenied = 5;
    private const int SharingViolation = 32;
    private const int LockViolation = 33;

    // A deleted file can keep its name until its last reader closes it.
    private const int DirectoryNotEmpty = 145;
    private const int DeletePending = 303;
    private const int MappedByUser = 1224;

    /// <summary>
    /// For one call. Even with the coarse sleeps of Windows, that is less than the five seconds after which a slow disk
    /// costs a leader its range.
    /// </summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);

    /// <summary>Whether a call may have failed only because somebody has the file open.</summary>
    public static bool IsCause(Exception exception) =>
        exception switch
        {
            WalIOException translated => translated.IsInUse,
            IOException or UnauthorizedAccessException when OperatingSystem.IsWindows() => (exception.HResult & 0xFFFF)
                is AccessDenied
                    or SharingViolation
                    or LockViolation
                    or DirectoryNotEmpty
                    or DeletePending
                    or MappedByUser,
            _ => false,
        };

    /// <summary>Repeats a call while its file is in use, for <see cref="LongestWait"/>. Blocks.</summary>
    public static void Repeat(Action call) =>
        Repeat(() =>
        {
            call();
            return true;
        });

    /// <inheritdoc cref="Repeat(Action)"/>
#pragma warning disable RS0030 // Only real files wait. To a machine that is a slow system call.
    public static T Repeat<T>(Func<T> call) => Repeat(call, Thread.Sleep);
#pragma warning restore RS0030

    /// <inheritdoc cref="Repeat(Action)"/>
    public static T Repeat<T>(Func<T> call, Action<TimeSpan> sleep)
    {
        for (var waited = TimeSpan.Zero; ; waited += Pause)
        {
            try
            {
                return call();
            }
            catch (Exception exception) when (waited < LongestWait && IsCause(exception))
            {
                sleep(Pause);
            }
        }
    }

    /// <summary>Makes a call that may be left undone. Returns false if its file is in use.</summary>
    public static bool Try(Action call)
    {
        try
        {
            call();
            return true;
        }
        catch (Exception exception) when (IsCause(exception))
        {
            return false;
        }
    }

    /// <summary>Repeats a deletion that nobody tries again later. Returns false if the file stays in use.</summary>
    public static bool TryRepeat(Action call) => Try(() => Repeat(call));
}
