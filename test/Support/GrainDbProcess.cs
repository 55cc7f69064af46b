using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using Xunit.v3;

namespace GrainDb.Support;

/// <summary>The real binary in a process of its own. Killed at the end of the test if it still runs.</summary>
public sealed partial class GrainDbProcess : IAsyncDisposable
{
    private readonly Process _process;
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _errors = new();
    private readonly TaskCompletionSource _startEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private GrainDbProcess(
        string workingDirectory,
        IReadOnlyDictionary<string, string>? environment,
        IReadOnlyList<string> command
    )
    {
        var start = new ProcessStartInfo(command[0], command.Skip(1))
        {
            UseShellExecute = false,
            WorkingDirectory = workingDirectory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.TryAdd("DOTNET_TieredPGO", "0"); // it ends before compiling by profile pays
        foreach (var (key, value) in environment ?? new Dictionary<string, string>())
            start.Environment[key] = value;
        _process = new Process { StartInfo = start };
        _process.OutputDataReceived += (_, line) =>
        {
            Append(_output, line.Data);
            if (line.Data?.StartsWith("graindb ready", StringComparison.Ordinal) != false)
                _startEnded.TrySetResult();
        };
        _process.ErrorDataReceived += (_, line) => Append(_errors, line.Data);
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>The program under test.</summary>
    public static string Binary { get; } =
        Environment.GetEnvironmentVariable("GRAINDB_PROGRAM") is { Length: > 0 } chosen
            ? chosen
            : Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "graindb.exe" : "graindb");

    public string Output => Read(_output);

    public string Errors => Read(_errors);

    /// <summary>Completes when the process says that it is ready, or ends.</summary>
    public Task StartEnded => _startEnded.Task;

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public static GrainDbProcess Start(string workingDirectory, params string[] arguments) =>
        new(workingDirectory, null, [Binary, .. arguments]);

    public static GrainDbProcess Start(
        string workingDirectory,
        IReadOnlyDictionary<string, string> environment,
        params string[] arguments
    ) => new(workingDirectory, environment, [Binary, .. arguments]);

    /// <summary>
    /// Starts it by a command that ends with the program's path. What stands before must replace itself by the program,
    /// as <c>ip netns exec</c> does.
    /// </summary>
    public static GrainDbProcess StartThrough(
        IReadOnlyList<string> command,
        string workingDirectory,
        IReadOnlyDictionary<string, string> environment,
        params string[] arguments
    ) => new(workingDirectory, environment, [.. command, .. arguments]);

    /// <summary>Waits for the end of the process and of its output.</summary>
    public async Task<int> ExitAsync(CancellationToken cancellationToken)
    {
        await _process.WaitForExitAsync(cancellationToken).WaitAsync(Hanging.Limit, cancellationToken);
        return _process.ExitCode;
    }

    /// <summary>The process ends with 0, as after a drain; else its log says why.</summary>
    public async Task EndsWellAsync(CancellationToken cancellationToken)
    {
        var code = await ExitAsync(cancellationToken);
        if (code != 0)
            throw new InvalidOperationException($"the process ended with {code}: {Errors}");
    }

    public void Terminate() => _ = SendSignal(_process.Id, 15);

    public void HangUp() => _ = SendSignal(_process.Id, 1);

    public void Kill() => _process.Kill();

    /// <summary>
    /// SIGSTOP: the process stands still between two instructions, and its kernel goes on answering for it.
    /// </summary>
    public void Pause() => _ = SendSignal(_process.Id, OperatingSystem.IsMacOS() ? 17 : 19);

    /// <summary>SIGCONT.</summary>
    public void Resume() => _ = SendSignal(_process.Id, OperatingSystem.IsMacOS() ? 19 : 18);

    /// <summary>Asks until the URL answers with this status; fails when the process ends before.</summary>
    public async Task<string> AnswersAsync(string url, HttpStatusCode status, CancellationToken cancellationToken)
    {
        using var client = new HttpClient { Timeout = TimeSpan.FromSeconds(5) };
        var deadline = Stopwatch.StartNew();
        while (true)
        {
            if (_process.HasExited)
                throw new InvalidOperationException($"the process ended with {_process.ExitCode}: {Errors}");
            try
            {
                using var answer = await client.GetAsync(new Uri(url), cancellationToken);
                if (answer.StatusCode == status)
                    return await answer.Content.ReadAsStringAsync(cancellationToken);
            }
            catch (Exception exception)
                when (deadline.Elapsed < Hanging.Limit
                    && (
                        exception is HttpRequestException or IOException or SocketException
                        || (exception is TaskCanceledException && !cancellationToken.IsCancellationRequested)
                    )
                )
            {
                // Does not listen yet, or has no time to answer.
            }

            if (deadline.Elapsed > Hanging.Limit)
                throw new TimeoutException($"{url} did not answer {status}: {Errors}");
            // Between two questions to another process; there is no event to wait for.
            await Task.Delay(20, cancellationToken);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
            _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    /// <summary>Windows has no signals. There a test runs up to its first signal, and then counts as skipped.</summary>
    public static int SendSignal(int process, int signal) =>
        OperatingSystem.IsWindows()
            ? throw new PlatformNotSupportedException($"{DynamicSkipToken.Value}needs the signals of Unix")
            : SendSignalTo(process, signal);

    private static void Append(StringBuilder text, string? line)
    {
        if (line is null)
            return;
        lock (text)
            text.Append(line).Append('\n');
    }

    private static string Read(StringBuilder text)
    {
        lock (text)
            return text.ToString();
    }

    [DllImport("libc", EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SendSignalTo(int process, int signal);
}
