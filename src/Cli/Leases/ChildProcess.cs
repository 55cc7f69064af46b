using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Leases;

/// <summary>A command that runs on the streams of this process.</summary>
internal sealed class ChildProcess : IDisposable
{
    private const int Sigterm = 15;

    private readonly Process _process;

    public ChildProcess(string program, IEnumerable<string> arguments, (string Name, string Value) variable)
    {
        var start = new ProcessStartInfo(program, arguments) { Environment = { [variable.Name] = variable.Value } };
        try
        {
            _process = Process.Start(start)!;
        }
        catch (Win32Exception exception)
        {
            throw new VerbException(
                $"{program} cannot be run: {Marshal.GetPInvokeErrorMessage(exception.NativeErrorCode)}."
            );
        }
    }

    /// <summary>Finds a program as a shell does. .NET would prefer a file of the working directory to PATH.</summary>
    public static string Find(string name)
    {
        if (name.Length == 0)
            throw new VerbException("The name of the command is empty.");
        if (OperatingSystem.IsWindows())
            return name;
        string[] folders = name.Contains('/', StringComparison.Ordinal)
            ? [""]
            : (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':', StringSplitOptions.RemoveEmptyEntries);
        const UnixFileMode Executable =
            UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
        foreach (var folder in folders)
        {
            var path = Path.GetFullPath(Path.Combine(folder, name));
            if (File.Exists(path) && (File.GetUnixFileMode(path) & Executable) != 0)
                return path;
        }

        throw new VerbException($"The command '{name}' is not found, or is not executable.");
    }

    /// <summary>Returns when it has ended, or when the token is cancelled.</summary>
    public async Task WaitAsync(CancellationToken cancellationToken) =>
        await _process.WaitForExitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Sends SIGTERM. Windows has none, but its console has sent Ctrl+C to the command too.</summary>
    /// <returns>False if it has ended.</returns>
    public bool AskToStop() =>
        !_process.HasExited && (OperatingSystem.IsWindows() || SendSignal(_process.Id, Sigterm) == 0);

    /// <summary>Kills it with its descendants, unless it has ended, and returns its exit code.</summary>
    public async Task<int> EndAsync()
    {
        if (!_process.HasExited)
            _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync(CancellationToken.None);
        return _process.ExitCode;
    }

    public void Dispose() => _process.Dispose();

    [DllImport("libc", EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SendSignal(int process, int signal);
}
