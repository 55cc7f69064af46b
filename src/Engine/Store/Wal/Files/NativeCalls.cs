using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace GrainDb.Engine.Wal;

/// <summary>System calls that .NET does not offer, or whose errors it hides.</summary>
internal static partial class NativeCalls
{
    private const int Interrupted = 4;
    private const int PermissionDenied = 13;
    private const int ReadOnlyFileSystem = 30;
    private const int LinuxCurrentDirectory = -100;
    private const int LinuxEffectiveIds = 0x200;
    private const int UnixReadOnly = 0;
    private const int LinuxCloseOnExec = 0x80000;
    private const int MacCloseOnExec = 0x1000000;
    private const int MacFullSync = 51;
    private const int LockExclusive = 2;
    private const int LockWithoutWaiting = 4;
    private const int LinuxNotSupported = 95;
    private const int LinuxNoSuchCall = 38;
    private const int ZeroChunkBytes = 1 << 20;

    private static int WouldBlock => OperatingSystem.IsMacOS() ? 35 : 11;

    public static void SyncData(SafeFileHandle handle, string path)
    {
        if (OperatingSystem.IsLinux())
            Check("fdatasync", path, () => FDataSync(handle));
        else
            Sync(handle, path);
    }

    public static void Sync(SafeFileHandle handle, string path)
    {
        if (OperatingSystem.IsWindows())
        {
            if (!FlushFileBuffers(handle))
                throw NativeErrors.FromErrno("FlushFileBuffers", path, Marshal.GetLastPInvokeError());
        }
        else if (OperatingSystem.IsMacOS())
        {
            Check("fcntl(F_FULLFSYNC)", path, () => FCntl(handle, MacFullSync));
        }
        else
        {
            Check("fsync", path, () => FSync(handle));
        }
    }

    /// <summary>.NET would create missing parents too, in the place of those that are away.</summary>
    public static void CreateDirectory(string path)
    {
        const int windowsPathNotFound = 3;
        if (PathStatus.IsDirectory(path))
            return;
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (OperatingSystem.IsWindows())
        {
            if (Path.GetDirectoryName(full) is { } parent && !PathStatus.IsDirectory(parent))
                throw NativeErrors.FromErrno("mkdir", path, windowsPathNotFound);
            NativeErrors.Run("mkdir", path, Directory.CreateDirectory);
            return;
        }

        try
        {
            Check("mkdir", path, () => MkDir(full, (int)(NativeFile.OwnerOnly | UnixFileMode.UserExecute)));
        }
        catch (WalIOException) when (PathStatus.IsDirectory(path))
        {
            // Another thread or process was first.
        }
    }

    public static void SyncDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
            return; // Windows cannot sync directories; see NativeFileSystem
        using var handle = NativeErrors.Run("open", path, OpenUnix);
        Sync(handle, path);
    }

    /// <summary>
    /// False for any error: some file systems have no hard links, and a copy reports what else is wrong.
    /// </summary>
    public static bool TryLink(string from, string to) => !OperatingSystem.IsWindows() && LinkUnix(from, to) == 0;

    public static void Rename(string from, string to)
    {
        if (OperatingSystem.IsWindows() && PathStatus.IsDirectory(from))
            NativeErrors.Run("rename", from, f => Directory.Move(f, to));
        else if (OperatingSystem.IsWindows())
            NativeErrors.Run("rename", from, f => File.Move(f, to, overwrite: true));
        else
            Check("rename", from, () => RenameUnix(from, to));
    }

    /// <summary>
    /// Allocates [present, length). If the file system cannot allocate, writes zeros instead. A failed attempt may have
    /// allocated a part (ext4 does), so the file is truncated again.
    /// </summary>
    public static void Allocate(NativeFile file, SafeFileHandle handle, string path, long present, long length)
    {
        try
        {
            if (!OperatingSystem.IsLinux() || !TryAllocateLinux(handle, path, present, length))
                WriteZeros(file, present, length);
        }
        catch (DiskFullException)
        {
            file.SetLength(present);
            throw;
        }
    }

    /// <summary>Changes no byte of the file. Returns false if the file system cannot allocate.</summary>
    public static bool TryAllocateLinux(SafeFileHandle handle, string path, long present, long length)
    {
        int result,
            errno;
        do
        {
            result = FAllocate(handle, 0, present, length - present);
            errno = Marshal.GetLastPInvokeError();
        } while (result != 0 && errno == Interrupted);
        if (result == 0)
            return true;
        return errno is LinuxNotSupported or LinuxNoSuchCall
            ? false
            : throw NativeErrors.FromErrno("fallocate", path, errno);
    }

    /// <summary>The bytes of a file's length that have no room on the disk; zero if the system does not tell.</summary>
    public static long MeasureHoles(string path)
    {
        // struct statx has one layout on all processors. These are places of its 32 words of 64 bits.
        const int sizeWord = 5;
        const int blocksWord = 6;
        const int blockBytes = 512;
        const uint sizeAndBlocks = 0x200 | 0x400;
        if (!OperatingSystem.IsLinux())
            return 0;
        Span<long> status = stackalloc long[32];
        try
        {
            var isKnown =
                StatX(LinuxCurrentDirectory, path, flags: 0, sizeAndBlocks, ref status[0]) == 0
                && (MemoryMarshal.Cast<long, uint>(status)[0] & sizeAndBlocks) == sizeAndBlocks;
            return isKnown ? Math.Max(0, status[sizeWord] - (status[blocksWord] * blockBytes)) : 0;
        }
        catch (EntryPointNotFoundException)
        {
            return 0; // glibc before 2.28, and musl before 1.2.5
        }
    }

    /// <summary>
    /// On Windows <see cref="DriveInfo"/> knows only drive letters: no share, and no volume mounted in a folder.
    /// </summary>
    public static long FreeBytes(string fullPath)
    {
        if (!OperatingSystem.IsWindows())
            return NativeErrors.Run("statvfs", fullPath, static path => new DriveInfo(path).AvailableFreeSpace);
        return GetDiskFreeSpace(ExtendedDirectory(fullPath), out var available, out _, out _)
            ? long.CreateSaturating(available)
            : throw NativeErrors.FromErrno("GetDiskFreeSpaceEx", fullPath, Marshal.GetLastPInvokeError());
    }

    /// <summary>A full Windows path with the prefix that a long one needs, and the end that a share needs.</summary>
    public static string ExtendedDirectory(string fullPath) =>
        (fullPath.TrimEnd('\\') + '\\') switch
        {
            ['\\', '\\' or '?', '?' or '.', '\\', .. var device] => @"\\?\" + device,
            ['\\', '\\', .. var share] => @"\\?\UNC\" + share,
            var onDrive => @"\\?\" + onDrive,
        };

    public static IDisposable? TryLock(string path)
    {
        // On Unix, .NET takes a shared lock when it opens a file, so opening fails if another process holds the lock.
        var handle = TryOpenLockFile(path);
        if (handle is null || OperatingSystem.IsWindows())
            return handle;
        int result,
            errno;
        do
        {
            result = FLock(handle, LockExclusive | LockWithoutWaiting);
            errno = Marshal.GetLastPInvokeError();
        } while (result != 0 && errno == Interrupted);
        if (result == 0)
            return handle;
        handle.Dispose();
        return errno == WouldBlock ? null : throw NativeErrors.FromErrno("flock", path, errno);
    }

    /// <summary>
    /// Other errors are no denial: the path may be gone, or a filter of system calls may refuse this one.
    /// </summary>
    public static bool IsDenied(string path, UnixFileMode use) =>
        OperatingSystem.IsLinux()
        && FAccessAt(LinuxCurrentDirectory, path, (int)use >> 6, LinuxEffectiveIds) != 0 // R_OK is 4, W_OK 2, X_OK 1
        && Marshal.GetLastPInvokeError() is PermissionDenied or ReadOnlyFileSystem;

    private static SafeFileHandle? TryOpenLockFile(string path)
    {
        const int windowsSharingViolation = 32;
        var share = OperatingSystem.IsWindows() ? FileShare.Read : FileShare.ReadWrite;
        try
        {
            return File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, share);
        }
        catch (Exception exception) when (NativeErrors.IsFileError(exception))
        {
            var held = OperatingSystem.IsWindows()
                ? (exception.HResult & 0xFFFF) == windowsSharingViolation
                : exception.HResult == WouldBlock;
            return held ? null : throw NativeErrors.Translate("open", path, exception);
        }
    }

    private static void WriteZeros(NativeFile file, long from, long to)
    {
        var zeros = new byte[Math.Min(ZeroChunkBytes, to - from)];
        for (var offset = from; offset < to; )
        {
            var count = (int)Math.Min(zeros.Length, to - offset);
            file.Write(offset, zeros.AsSpan(0, count));
            offset += count;
        }
    }

    private static SafeFileHandle OpenUnix(string path)
    {
        var closeOnExec = OperatingSystem.IsMacOS() ? MacCloseOnExec : LinuxCloseOnExec;
        int descriptor,
            errno;
        do
        {
            descriptor = OpenDescriptor(path, UnixReadOnly | closeOnExec);
            errno = Marshal.GetLastPInvokeError();
        } while (descriptor < 0 && errno == Interrupted);
        return descriptor >= 0 ? new(descriptor, ownsHandle: true) : throw NativeErrors.FromErrno("open", path, errno);
    }

    /// <summary>
    /// Repeats a call only after EINTR, which means that a signal came first and the call did nothing. Every other
    /// failure of a sync is final, because the kernel may have dropped the dirty pages.
    /// </summary>
    private static void Check(string operation, string path, Func<int> call)
    {
        while (call() != 0)
        {
            var errno = Marshal.GetLastPInvokeError();
            if (errno != Interrupted)
                throw NativeErrors.FromErrno(operation, path, errno);
        }
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle descriptor);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(SafeFileHandle descriptor);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FCntl(SafeFileHandle descriptor, int command);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int FAllocate(SafeFileHandle descriptor, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int FLock(SafeFileHandle descriptor, int operation);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenDescriptor(string path, int flags);

    [LibraryImport("libc", EntryPoint = "faccessat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int FAccessAt(int directory, string path, int mode, int flags);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatX(int directory, string path, int flags, uint mask, ref long status);

    [LibraryImport("libc", EntryPoint = "mkdir", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int MkDir(string path, int mode);

    [LibraryImport("libc", EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int RenameUnix(string from, string to);

    [LibraryImport("libc", EntryPoint = "link", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int LinkUnix(string from, string to);

    [LibraryImport(
        "kernel32",
        EntryPoint = "GetDiskFreeSpaceExW",
        SetLastError = true,
        StringMarshalling = StringMarshalling.Utf16
    )]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpace(
        string directory,
        out ulong available,
        out ulong total,
        out ulong free
    );

    [LibraryImport("kernel32", EntryPoint = "FlushFileBuffers", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle handle);
}
