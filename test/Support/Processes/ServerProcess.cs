using System.Diagnostics;

namespace GrainDb.Support.Processes;

/// <summary>
/// A server from a package of the system, on a free port of loopback, with its data in a directory of its own. Ends
/// with the test.
/// </summary>
public abstract class ServerProcess : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private Process? _process;

    public int Port { get; } = TestPorts.Take();

    public const string Password = "se-cret";

    protected TemporaryDirectory Directory => _directory;

    protected void Signal(int signal) => _ = GrainDbProcess.SendSignal(_process!.Id, signal);

    /// <summary>With SIGINT, PostgreSQL ends at once, and tidies up its shared memory.</summary>
    protected virtual int EndSignal => 2;

    /// <summary>Runs a program to its end.</summary>
    protected static async Task RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments)
            {
                UseShellExecute = false,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync().WaitAsync(Hanging.Limit);
        if (process.ExitCode != 0)
            throw new InvalidOperationException(
                $"{program} ended with {process.ExitCode}: {await output}{await errors}"
            );
    }

    /// <summary>Starts the server and waits until it lets somebody in.</summary>
    protected async Task StartAsync(Func<Task> connect, string program, params string[] arguments)
    {
        _process = new Process
        {
            StartInfo = new ProcessStartInfo(program, arguments)
            {
                UseShellExecute = false,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            },
        };
        _process.OutputDataReceived += static (_, _) => { };
        _process.ErrorDataReceived += static (_, _) => { };
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        var waited = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                await connect();
                return;
            }
            catch (Exception) when (!_process.HasExited && waited.Elapsed < Hanging.Limit)
            {
                await Task.Delay(50); // another process; there is no event to wait for
            }
        }
    }

    public virtual async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            if (!_process.HasExited)
                Signal(EndSignal);
            await _process.WaitForExitAsync().WaitAsync(Hanging.Limit);
            _process.Dispose();
        }

        _directory.Dispose();
        GC.SuppressFinalize(this);
    }
}
