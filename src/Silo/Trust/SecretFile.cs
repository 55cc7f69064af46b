using System.Text;
using GrainDb.Engine.Wal;

namespace GrainDb.Silo.Trust;

/// <summary>Files and directories that only the server's user can read.</summary>
internal static class SecretFile
{
    /// <summary>Replaces a file by one line.</summary>
    public static void Write(string path, string secret)
    {
        File.Delete(path); // only a new file gets the mode, and is certainly no link
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        using (var file = new FileStream(path, options))
            file.Write(Encoding.ASCII.GetBytes(secret + "\n"));
        using var written = new NativeFileSystem().Open(path); // FileStream does not report a failed fsync
        written.Sync();
    }

    public static void CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
            Directory.CreateDirectory(path);
        else
            Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }
}
