using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using System.Text;
using GrainDb.Engine.Wal;

namespace GrainDb.Membership.Trust;

/// <summary>
/// Files and directories that only the server's user can read: by their mode, or on Windows by their ACL.
/// </summary>
internal static class SecretFile
{
    private const int BufferBytes = 4096;

    /// <summary>Replaces a file by one line.</summary>
    public static void Write(string path, string secret)
    {
        FilesInUse.Repeat(() => File.Delete(path)); // only a new file gets the mode, and is certainly no link
        using (var file = CreateNew(path))
            file.Write(Encoding.ASCII.GetBytes(secret + "\n"));
        using var written = new NativeFileSystem().Open(path); // FileStream does not report a failed fsync
        written.Sync();
    }

    /// <summary>A free name under which a file can be kept, when a new one needs its place.</summary>
    public static string AsideOf(string path) =>
        Enumerable
            .Range(1, int.MaxValue)
            .Select(number => $"{path}.old{number}")
            .First(name => !PathStatus.Exists(name));

    /// <summary>A directory that exists keeps its permissions.</summary>
    public static void CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
            new DirectoryInfo(path).Create(
                OwnerOnly(new DirectorySecurity(), InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit)
            );
        else
            Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    private static FileStream CreateNew(string path)
    {
        if (OperatingSystem.IsWindows())
            return new FileInfo(path).Create(
                FileMode.CreateNew,
                FileSystemRights.FullControl,
                FileShare.None,
                BufferBytes,
                FileOptions.None,
                OwnerOnly(new FileSecurity(), InheritanceFlags.None)
            );
        return new FileStream(
            path,
            new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            }
        );
    }

    [SupportedOSPlatform("windows")]
    private static T OwnerOnly<T>(T security, InheritanceFlags inheritance)
        where T : FileSystemSecurity
    {
        using var user = WindowsIdentity.GetCurrent();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        security.AddAccessRule(
            new FileSystemAccessRule(
                user.User!,
                FileSystemRights.FullControl,
                inheritance,
                PropagationFlags.None,
                AccessControlType.Allow
            )
        );
        return security;
    }
}
