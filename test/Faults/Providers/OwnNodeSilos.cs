using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;

namespace GrainDb.Faults.Providers;

/// <summary>Three silos that hold their own nodes and their membership.</summary>
internal sealed class OwnNodeSilos : IAsyncDisposable
{
    private readonly TemporaryDirectory _data = new();
    private readonly int[] _httpPorts = [TestPorts.Take(), TestPorts.Take(), TestPorts.Take()];

    public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(40) };

    public List<AppSilo> Silos { get; } = [];

    public string Connection => string.Join(',', _httpPorts.Select(port => $"http://127.0.0.1:{port}"));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async Task StartAsync(params string[] settings)
    {
        await using (var init = GrainDbProcess.Start(_data.Path, "init", "--data", _data["a"]))
            await init.EndsWellAsync(Token);

        int[] ports = [TestPorts.Take(), TestPorts.Take(), TestPorts.Take()];
        foreach (var (port, httpPort, name) in ports.Zip(_httpPorts, ["a", "b", "c"]))
            Silos.Add(
                new(
                    name,
                    [
                        "Provider=own",
                        $"DataDirectory={_data[name]}",
                        $"ClusterPort={port}",
                        $"HttpPort={httpPort}",
                        $"Join:0={string.Join(',', ports.Select(each => $"127.0.0.1:{each}"))}",
                        $"TokenFile={_data["a"]}/join.token",
                        .. settings,
                    ]
                )
            );
        await StartAllAsync();

        // A new database begins on its first node alone.
        await UntilAsync(async () =>
            (await GetAsync<JsonNode>($"http://127.0.0.1:{_httpPorts[0]}/v1/ranges"))["ranges"]!
                .AsArray()
                .All(range =>
                    range!["replicas"]!.AsArray().Count(replica => (string?)replica!["state"] is "member" or "idle")
                    == 3
                )
        );
    }

    public async Task StartAllAsync()
    {
        foreach (var silo in Silos)
            await silo.StartAsync();
        await Task.WhenAll(Silos.Select(silo => silo.ReadyAsync()));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var silo in Silos)
        {
            await silo.DisposeAsync();
            if (TestContext.Current.TestState?.Result == TestResult.Failed)
                TestContext.Current.AddAttachment($"{silo.Name}.log", silo.Log);
        }

        Http.Dispose();
        _data.Dispose();
    }

    public static bool IsSilence(Exception exception) =>
        exception is HttpRequestException or IOException or SocketException or OperationCanceledException;

    /// <summary>Orleans fails the calls to a silo that is down, so a reader repeats them.</summary>
    public async Task<T> GetAsync<T>(string url)
        where T : class
    {
        T? found = null;
        await UntilAsync(
            async () =>
            {
                try
                {
                    return (found = await Http.GetFromJsonAsync<T>(url, Token)) is not null;
                }
                catch (Exception exception) when (IsSilence(exception))
                {
                    return false;
                }
            },
            url
        );
        return found!;
    }

    public static async Task UntilAsync(
        Func<Task<bool>> isDone,
        [CallerArgumentExpression(nameof(isDone))] string what = ""
    )
    {
        var clock = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (!await isDone() && await timer.WaitForNextTickAsync(Token))
            Assert.True(clock.Elapsed < Hanging.Limit, $"waited in vain for {what}");
    }
}
