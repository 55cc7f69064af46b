using System.ComponentModel;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Converts errors of .NET and the operating system to <see cref="DiskFullException"/> or <see cref="WalIOException"/>.
/// </summary>
internal static class NativeErrors
{
    // ENOSPC is the same on Linux and macOS, EDQUOT is not. Windows has ERROR_HANDLE_DISK_FULL and ERROR_DISK_FULL.
    private const int NoSpace = 28;
    private const int WindowsHandleDiskFull = 39;
    private const int WindowsDiskFull = 112;

    private static int QuotaExceeded => OperatingSystem.IsMacOS() ? 69 : 122;

    public static bool IsFileError(Exception exception) =>
        exception
            is (IOException or UnauthorizedAccessException)
                and not (FileNotFoundException or DiskFullException or WalIOException);

    public static void Run(string operation, string path, Action<string> action) => Run<object?>(operation, path, p =>
        {
            action(p);
            return null;
        });

    /// <summary>
    /// A call that lacked a descriptor has done nothing, so it is repeated after idle files were closed.
    /// </summary>
    public static T Run<T>(string operation, string path, Func<string, T> action)
    {
        try
        {
            return RunOnce(operation, path, action);
        }
        catch (WalIOException exception) when (Descriptors.IsLack(exception))
        {
            Descriptors.CloseIdleFiles();
            return RunOnce(operation, path, action);
        }
    }

    private static T RunOnce<T>(string operation, string path, Func<string, T> action)
    {
        try
        {
            return action(path);
        }
        catch (Exception exception) when (IsFileError(exception))
        {
            throw Translate(operation, path, exception);
        }
    }

    /// <summary>On Unix, .NET puts the error number into HResult; on Windows it is the lower half.</summary>
    public static IOException Translate(string operation, string path, Exception exception)
    {
        var code = exception.HResult;
        if (OperatingSystem.IsWindows())
            code &= 0xFFFF;
        return IsFull(code) ? new DiskFullException(path, exception.Message)
            : Descriptors.IsLack(code) ? Descriptors.Lack(operation, path, code)
            : new WalIOException(operation, path, code, exception.Message)
            {
                IsInUse = FilesInUse.IsCause(exception),
                IsDenied = exception is UnauthorizedAccessException,
            };
    }

    public static IOException FromErrno(string operation, string path, int errno)
    {
        var message = new Win32Exception(errno).Message;
        return IsFull(errno) ? new DiskFullException(path, $"{operation}: {message}")
            : Descriptors.IsLack(errno) ? Descriptors.Lack(operation, path, errno)
            : new WalIOException(operation, path, errno, message);
    }

    private static bool IsFull(int code) =>
        OperatingSystem.IsWindows()
            ? code is WindowsHandleDiskFull or WindowsDiskFull
            : code == NoSpace || code == QuotaExceeded;
}
