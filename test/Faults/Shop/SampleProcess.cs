using System.Net;

namespace GrainDb.Faults.Shop;

/// <summary>A web application of <c>samples</c>, through all of its processes, which have the same address.</summary>
internal sealed class SampleProcess(string sample) : IAsyncDisposable
{
    private GrainDbProcess? _process;

    public string Url { get; } = $"http://127.0.0.1:{TestPorts.Take()}";

    /// <summary>Standard output of its current process.</summary>
    public string Output => _process!.Output;

    /// <summary>Kills its process if it has one, starts another, and waits until that listens.</summary>
    public async Task RestartAsync(string setting)
    {
        await DisposeAsync();
        var output = Path.GetRelativePath(Path.Combine(Repository.Root, "test", "Faults"), AppContext.BaseDirectory);
        var directory = Path.Combine(Repository.Root, "samples", sample, output);
        _process = GrainDbProcess.StartThrough(
            [Path.Combine(directory, sample)],
            directory,
            new Dictionary<string, string>(),
            $"Urls={Url}",
            setting
        );
        await _process.AnswersAsync(Url, HttpStatusCode.NotFound, TestContext.Current.CancellationToken);
    }

    /// <summary>SIGKILL.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _process = null;
    }
}
