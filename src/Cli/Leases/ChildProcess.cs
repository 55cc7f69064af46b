using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Leases;

/// <summary>How a process is told to end.</summary>
internal enum StopRequest
{
    Terminate,
    Kill,
}

/// <summary>A command that runs on the streams of this process.</summary>
internal sealed class ChildProcess : IDisposable
{
    private const int Sigpipe = 13;
    private const int Sigterm = 15;
    private const int NotPermitted = 1;

    /// <summary>Only a parent is told when a process ends, so the other descendants are polled.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Process _process;
    private readonly Func<int, StopRequest, bool> _trySend;

    public ChildProcess(ProcessStartInfo start, Func<int, StopRequest, bool> trySend)
    {
        _trySend = trySend;
        if (!OperatingSystem.IsWindows())
            StopIgnoringSigpipe();
        try
        {
            _process = Process.Start(start)!;
        }
        catch (Win32Exception exception)
        {
            throw new VerbException(
                $"{start.FileName} cannot be run: {Marshal.GetPInvokeErrorMessage(exception.NativeErrorCode)}."
            );
        }
    }

    /// <summary>Returns when it has ended, or when the token is cancelled.</summary>
    public async Task WaitAsync(CancellationToken cancellationToken) =>
        await _process.WaitForExitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Ends it with its descendants, unless it has ended. Returns its exit code when none runs.</summary>
    /// <param name="timeToStop">How long they have between SIGTERM and being killed.</param>
    /// <param name="report">Is told of each process that cannot be signalled.</param>
    /// <param name="killNow">Cuts their time short.</param>
    public async Task<int> EndAsync(TimeSpan timeToStop, Action<string> report, CancellationToken killNow)
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(killNow);
        late.CancelAfter(timeToStop);
        var tree = new ProcessTree();
        var sent = new HashSet<(int Id, string StartedAt, StopRequest Request)>();
        var reported = new HashSet<int>();
        while (tree.Refresh(_process.HasExited ? null : _process.Id) is { Count: > 0 } running)
        {
            var request = late.IsCancellationRequested ? StopRequest.Kill : StopRequest.Terminate;
            foreach (var (id, parent, startedAt) in running.Values)
            {
                // While a parent runs, it decides how its children stop.
                if (request == StopRequest.Terminate && running.ContainsKey(parent))
                    continue;
                if (sent.Add((id, startedAt, request)) && !_trySend(id, request) && reported.Add(id))
                    report($"Process {id} of the command cannot be signalled. The lock is not released until it ends.");
            }

            await Task.Delay(PollInterval, request == StopRequest.Kill ? CancellationToken.None : late.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return _process.ExitCode;
    }

    /// <summary>Windows has no SIGTERM, but its console has sent Ctrl+C to the command too.</summary>
    /// <returns>False if the system refuses, as for a process of another user.</returns>
    public static bool TrySend(int id, StopRequest request)
    {
        if (request == StopRequest.Terminate)
            return OperatingSystem.IsWindows()
                || SendSignal(id, Sigterm) == 0
                || Marshal.GetLastPInvokeError() != NotPermitted;
        try
        {
            using var process = Process.GetProcessById(id);
            process.Kill(entireProcessTree: true);
            return true;
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException)
        {
            // It has ended.
            return true;
        }
        catch (Exception exception) when (exception is Win32Exception or AggregateException)
        {
            return false;
        }
    }

    public void Dispose() => _process.Dispose();

    /// <summary>
    /// The runtime ignores SIGPIPE, and a child would inherit that, so the writers of its pipelines would outlive their
    /// readers. A signal that has a handler gets its default in the child. The handler is <c>getpid</c>, which has no
    /// effect and is safe in any thread. <see cref="PosixSignalRegistration"/> leaves an ignored signal as it is.
    /// </summary>
    private static void StopIgnoringSigpipe() =>
        _ = SetHandler(Sigpipe, NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "getpid"));

    [DllImport("libc", EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint SetHandler(int signal, nint handler);

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SendSignal(int process, int signal);
}
