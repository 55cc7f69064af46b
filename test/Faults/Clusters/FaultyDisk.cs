using System.Diagnostics;
using System.Globalization;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Clusters;

/// <summary>A FUSE mount whose calls fail or hang by rule. Its daemon is <c>faulty-disk.py</c>.</summary>
internal sealed class FaultyDisk : IDisposable
{
    public const string Any = ".*";

    /// <summary>The one that sees Debian's packages.</summary>
    private const string Python = "/usr/bin/python3";

    private readonly List<Process> _daemons = [];

    public FaultyDisk(string directory)
    {
        MountPoint = directory;
        Directory.CreateDirectory(directory);
        Directory.CreateDirectory(Medium);
        Mount();
    }

    public string MountPoint { get; }

    /// <summary>Whether a call has met the newest rule.</summary>
    public bool HasStruck => int.Parse(Ask("count"), CultureInfo.InvariantCulture) > 0;

    /// <summary>The directory that has the files. No rule applies there.</summary>
    public string Medium => $"{MountPoint}.medium";

    public static bool IsAvailable =>
        Environment.IsPrivilegedProcess
        && File.Exists("/dev/fuse")
        && Command.Try(Python, "-c", "import fusepy") is null;

    /// <summary>Calls and paths are regular expressions. The oldest rule that fits decides.</summary>
    public void Fail(string calls, string paths, string errno = "EIO", int times = int.MaxValue) =>
        Ask($"rule {calls} {paths} {errno} {times}");

    public void Hang(string calls, string paths) => Fail(calls, paths, "hang");

    public void Heal() => Ask("heal");

    /// <summary>Kills the daemon. Paths and open files then give <c>ENOTCONN</c>.</summary>
    public void Disconnect()
    {
        _daemons[^1].Kill();
        _daemons[^1].WaitForExit();
    }

    /// <summary>Leaves the bare mount point. Open files stay with the old daemon and its rules.</summary>
    public void Unmount() => Command.Run("umount", "--lazy", "--no-canonicalize", MountPoint);

    public void Mount()
    {
        var script = Path.Combine(AppContext.BaseDirectory, "Clusters", "faulty-disk.py");
        var start = new ProcessStartInfo(Python, [script, Medium, MountPoint])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };
        _daemons.Add(Process.Start(start)!);
        ReadAnswer();
    }

    public void Dispose()
    {
        Command.Try("umount", "--lazy", "--no-canonicalize", MountPoint);
        foreach (var daemon in _daemons)
        {
            daemon.Kill();
            daemon.WaitForExit();
            daemon.Dispose();
        }
    }

    private string Ask(string line)
    {
        _daemons[^1].StandardInput.WriteLine(line);
        return ReadAnswer();
    }

    private string ReadAnswer() =>
        _daemons[^1].StandardOutput.ReadLine()
        ?? throw new InvalidOperationException($"the daemon of {MountPoint} has ended");
}
