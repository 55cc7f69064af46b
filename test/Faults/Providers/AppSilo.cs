using System.Net;
using System.Text;

namespace GrainDb.Faults.Providers;

/// <summary>A silo of <c>test/Tools/OrleansApp</c>, through all of its processes.</summary>
internal sealed class AppSilo(string name, params string[] settings) : IAsyncDisposable
{
    private readonly int _siloPort = TestPorts.Take();
    private readonly StringBuilder _earlier = new();
    private GrainDbProcess? _process;

    public string Name => name;

    public string Url { get; } = $"http://127.0.0.1:{TestPorts.Take()}";

    public GrainDbProcess Process => _process!;

    public string Log => $"{_earlier}{_process?.Output}{_process?.Errors}";

    /// <param name="program">That of a release; null for today's.</param>
    /// <param name="more">Settings for this process only.</param>
    public async Task StartAsync(string? program = null, params string[] more)
    {
        await DisposeAsync();
        _process = GrainDbProcess.StartThrough(
            [program ?? Path.Combine(AppContext.BaseDirectory, "GrainDb.OrleansApp")],
            AppContext.BaseDirectory,
            new Dictionary<string, string>(),
            [$"Node={name}", $"SiloPort={_siloPort}", $"Urls={Url}", "Faults=true", .. settings, .. more]
        );
    }

    public Task ReadyAsync() =>
        Process.AnswersAsync($"{Url}/ready", HttpStatusCode.OK, TestContext.Current.CancellationToken);

    /// <summary>SIGKILL.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_process is null)
            return;
        await _process.DisposeAsync();
        _earlier.Append(_process.Output).Append(_process.Errors);
        _process = null;
    }
}
