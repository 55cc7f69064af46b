using System.Diagnostics;
using System.Net;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>Processes with little memory, and values that tell whether they came back.</summary>
public abstract class MemoryTestBase : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = [.. Enumerable.Range(0, 9).Select(_ => TestPorts.Take())];
    private readonly List<GrainDbProcess> _processes = [];

    protected HttpClient Http { get; } = new() { Timeout = Hanging.Limit };

    protected IReadOnlyList<GrainDbProcess> Processes => _processes;

    protected bool IsHeapShared { get; private set; }

    protected string DataDirectory => Path.Combine(_directory.Path, "data");

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Http.Dispose();
        _directory.Dispose();
        GC.SuppressFinalize(this);
    }

    protected static byte[] ValueOf(int number, int bytes)
    {
        var value = new byte[bytes];
        new Random(number).NextBytes(value);
        return value;
    }

    protected Uri UrlOf(int number, string path) => new($"http://127.0.0.1:{_ports[number % _processes.Count]}{path}");

    protected Task<string> GetAsync(string path, HttpStatusCode status = HttpStatusCode.OK, int process = 0) =>
        _processes[process].AnswersAsync(UrlOf(process, path).ToString(), status, Token);

    protected async Task StartAsync(string cluster, Dictionary<string, string> environment)
    {
        IsHeapShared = cluster == "three nodes in one process";
        for (var i = 0; i < (cluster == "three processes" ? 3 : 1); i++)
        {
            string[] arguments = cluster switch
            {
                "one node" => ["--nodes", "1"],
                "three nodes in one process" => ["--nodes", "3"],
                _ =>
                [
                    $"--node=node{i + 1}",
                    $"--silo-port={_ports[i + 3]}",
                    $"--gateway-port={_ports[i + 6]}",
                    "--membership=file:m",
                    "--bootstrap=node1,node2,node3",
                ],
            };
            _processes.Add(
                GrainDbProcess.Start(
                    _directory.Path,
                    environment,
                    [.. arguments, "--http", $"http://127.0.0.1:{_ports[i]}"]
                )
            );
        }

        for (var i = 0; i < _processes.Count; i++)
        {
            await GetAsync("/health/ready?exclude=memory", process: i);
            await GetAsync("/v1/keyspaces/cache", process: i);
        }
    }

    protected async Task KillAsync()
    {
        foreach (var process in _processes)
            await process.DisposeAsync();
        _processes.Clear();
    }

    /// <summary>A read may be refused while its range is loaded or elects a leader.</summary>
    protected async Task ReadBackAsync(List<Written> written)
    {
        var watch = Stopwatch.StartNew();
        for (var done = 0; done < written.Count; )
        {
            var (path, number, bytes) = written[done];
            using var answer = await Http.GetAsync(UrlOf(number, path), Token);
            var body = await answer.Content.ReadAsByteArrayAsync(Token);
            if (answer.StatusCode == HttpStatusCode.ServiceUnavailable && watch.Elapsed < Hanging.Limit)
                continue;
            if (answer.StatusCode != HttpStatusCode.OK)
                Assert.Fail($"{path}: {await answer.Content.ReadAsStringAsync(Token)}");
            Assert.True(body.AsSpan().SequenceEqual(ValueOf(number, bytes)), path);
            done++;
        }
    }

    protected async Task AssertNeverOutOfMemoryAsync()
    {
        for (var i = 0; i < _processes.Count; i++)
        {
            await GetAsync("/health/live", process: i);
            foreach (var trace in (string[])["out of memory", "OutOfMemory", "allocations failed"])
                Assert.DoesNotContain(trace, _processes[i].Output + _processes[i].Errors, StringComparison.Ordinal);
        }
    }

    protected sealed record Written(string Path, int Number, int Bytes);
}
