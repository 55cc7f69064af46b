using System.Net;
using GrainDb.Client;
using GrainDb.Silo.Tests.Membership;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>The program with several regions, on loopback. <c>test/Faults</c> has it on several hosts.</summary>
public sealed class RegionProcessTests : IDisposable
{
    private const string Greeting = "/v1/kv/default/greeting";

    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, (string Url, int Cluster)> _ports = new(StringComparer.Ordinal);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [LongFact]
    public async Task An_embedded_database_serves_each_region_on_its_own_port()
    {
        await using var process = GrainDbProcess.Start(
            _directory.Path,
            "--regions",
            "eu,us",
            "--region-delay",
            "5ms",
            "--http",
            "http://127.0.0.1:0"
        );
        var urls = await UrlsAsync(process, regions: 2);

        await PutAsync(urls[1]);

        Assert.Equal("hello", await process.AnswersAsync(urls[0] + Greeting, HttpStatusCode.OK, Token));
        await process.AnswersAsync($"{urls[1]}/health/ready", HttpStatusCode.OK, Token);
        Assert.Contains(
            "orleans_",
            await process.AnswersAsync($"{urls[1]}/metrics", HttpStatusCode.OK, Token),
            StringComparison.Ordinal
        );
        var waited = System.Diagnostics.Stopwatch.StartNew();
        while (
            await process.AnswersAsync($"{urls[1]}/metrics", HttpStatusCode.OK, Token) is var metrics
            && !Telemetry.DocumentedMetricsTests.OfReaders.All(name =>
                metrics.Contains($"\n{name}{{", StringComparison.Ordinal)
            )
        )
        {
            Assert.True(waited.Elapsed < Hanging.Limit, "the readers of the system's keyspaces show in no metric");
            await Task.Delay(100, Token); // between two questions to another process
        }

        await StopAsync(process);
        Assert.Equal(
            [
                $"graindb ready node=eu1 http={urls[0]}",
                $"graindb ready node=us1 http={urls[1]}",
                $"graindb region name=eu http={urls[0]}",
                $"graindb region name=us http={urls[1]}",
            ],
            process.Output.TrimEnd('\n').Split('\n').Order(StringComparer.Ordinal)
        );
    }

    [LongFact]
    public async Task An_increment_whose_answer_is_lost_is_repeated_in_its_region_and_counts_once()
    {
        string[] arguments = ["--regions", "eu,us", "--region-delay", "40ms", "--http", "http://127.0.0.1:0"];
        await using var process = GrainDbProcess.Start(_directory.Path, arguments);
        var urls = await UrlsAsync(process, regions: 2);
        var answered = new List<HttpRequestMessage>();
        using var client = new GrainDbClient(
            new GrainDbClientOptions
            {
                Endpoints = urls,
                Timeout = TimeSpan.FromSeconds(60),
                PreferNearest = false,
                ConfigureHandler = handler => handler.ResponseHeaderEncodingSelector = LoseFirstIncrement,
            }
        );
        await client.CreateKeyspaceInAsync("visits", ["eu", "us"], KeyspaceKind.Counters, Token);

        await client.Counters("visits").IncrementAsync("home", cancellationToken: Token);

        Assert.True(answered.Count > 1);
        Assert.Single(answered.Select(request => request.RequestUri!.Port).Distinct());
        Assert.Equal(1, await client.Counters("visits").At(EventualLevel.All).GetAsync("home", Token));
        await StopAsync(process);

        // The handler asks this for each header of an answer, so the server has done its work by then.
        System.Text.Encoding? LoseFirstIncrement(string header, HttpRequestMessage request)
        {
            if (request.Method == HttpMethod.Post && !answered.Contains(request))
                answered.Add(request);
            return answered is [var first] && first == request ? throw new IOException("The answer is lost.") : null;
        }
    }

    [LongFact]
    public async Task An_embedded_database_restarts_on_its_data_and_gains_a_region()
    {
        await using (
            var before = GrainDbProcess.Start(_directory.Path, "--regions", "eu,us", "--http", "http://127.0.0.1:0")
        )
        {
            await PutAsync((await UrlsAsync(before, regions: 2))[0]);
            await StopAsync(before);
        }

        await using var process = GrainDbProcess.Start(
            _directory.Path,
            "--regions",
            "ap,eu,us",
            "--http",
            "http://127.0.0.1:0"
        );
        foreach (var url in await UrlsAsync(process, regions: 3))
            Assert.Equal("hello", await process.AnswersAsync(url + Greeting, HttpStatusCode.OK, Token));
        await StopAsync(process);
    }

    [LongFact]
    public async Task Regions_join_at_once_and_a_node_restarts_while_the_other_regions_are_stopped()
    {
        await using (var init = GrainDbProcess.Start(_directory.Path, "init"))
            await init.EndsWellAsync(Token);
        await using var eu = Start("eu1", "--region", "eu");
        string[] join = ["--join", $"127.0.0.1:{_ports["eu1"].Cluster}", "--token-file", "data/join.token"];
        await using var us1 = Start("us1", ["--region", "us", .. join]);
        await using var us2 = Start("us2", ["--region", "us", .. join]);
        await using var witness = Start("w", ["--region", "third", "--witness", .. join]);
        await Task.WhenAll(ReadyAsync(eu), ReadyAsync(us1), ReadyAsync(us2), ReadyAsync(witness));
        await PutAsync(_ports["us1"].Url);
        Assert.Equal("hello", await eu.AnswersAsync(_ports["eu1"].Url + Greeting, HttpStatusCode.OK, Token));
        var (founder, other, name) = us1.Errors.Contains("founds the membership group", StringComparison.Ordinal)
            ? (us1, us2, "us2")
            : (us2, us1, "us1");
        Assert.DoesNotContain("founds the membership group", other.Errors, StringComparison.Ordinal);

        await StopAsync(eu, witness);
        other.Kill();
        await other.ExitAsync(Token);
        await using var again = Start(name);
        // The port opens when the silo has joined its region.
        await again.AnswersAsync($"{_ports[name].Url}/health/live", HttpStatusCode.OK, Token);

        await using var euAgain = Start("eu1"); // at new ports, as is the witness
        await using var witnessAgain = Start("w");
        Assert.Equal("hello", await again.AnswersAsync(_ports[name].Url + Greeting, HttpStatusCode.OK, Token));
        await StopAsync(again, founder, euAgain, witnessAgain);
    }

    private static async Task<string[]> UrlsAsync(GrainDbProcess process, int regions)
    {
        await Members.UntilAsync(() => Urls().Length == regions || process.HasExited);
        Assert.False(process.HasExited, process.Errors);
        return Urls();

        string[] Urls() =>
            [
                .. process
                    .Output.Split('\n')
                    .Where(line => line.StartsWith("graindb region ", StringComparison.Ordinal))
                    .Select(line => line.Split("http=")[1]),
            ];
    }

    private static async Task ReadyAsync(GrainDbProcess process)
    {
        await Members.UntilAsync(() =>
            process.Output.Contains("graindb ready ", StringComparison.Ordinal) || process.HasExited
        );
        Assert.False(process.HasExited, process.Errors);
    }

    private static async Task PutAsync(string url)
    {
        using var client = new HttpClient { DefaultRequestHeaders = { { "GrainDb-Timeout", "60s" } } };
        using var value = new StringContent("hello");
        using var answer = await client.PutAsync(new Uri(url + Greeting), value, Token);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(Token));
    }

    private static Task StopAsync(params GrainDbProcess[] processes)
    {
        Array.ForEach(processes, process => process.Terminate());
        return Task.WhenAll(processes.Select(process => process.EndsWellAsync(Token)));
    }

    private GrainDbProcess Start(string node, params string[] options)
    {
        var (url, cluster) = _ports[node] = ($"http://127.0.0.1:{TestPorts.Take()}", TestPorts.Take());
        return GrainDbProcess.Start(
            _directory.Path,
            [
                "--node",
                node,
                "--http",
                url,
                "--silo-port",
                $"{TestPorts.Take()}",
                "--gateway-port",
                $"{TestPorts.Take()}",
                "--cluster-port",
                $"{cluster}",
                .. options,
            ]
        );
    }
}
