using System.Diagnostics;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Scenarios;

/// <summary>The command lines of docs/operations/cluster.md, on hosts that are network namespaces.</summary>
public sealed class SeveralHostsTests : IDisposable
{
    private static readonly TimeSpan BackWithin = TimeSpan.FromSeconds(10);

    private readonly TemporaryDirectory _directory = new();
    private readonly List<GrainDbProcess> _processes = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string AdminKey => File.ReadAllText(_directory["data/admin.key"]).Trim();

    public void Dispose() => _directory.Dispose();

    [LongFact]
    public async Task Four_commands_make_a_closed_cluster_that_comes_back_at_other_addresses()
    {
        Assert.SkipWhen(NamespaceNetwork.WhyNot() is not null, "needs network namespaces");
        await using var network = NamespaceNetwork.Create(6);
        try
        {
            var took = Stopwatch.StartNew();
            await RunAsync(0, key: "", "init", "--data", "data");
            await StartAllAsync(network, first: 1, "--token-file", "data/join.token");
            await RunAsync(0, AdminKey, "put", "greeting", "hello", "--endpoint", Url(network, 2));
            Assert.Equal(
                "hello",
                (await RunAsync(0, AdminKey, "get", "greeting", "--endpoint", Url(network, 3))).Trim()
            );
            Report.Say($"a key was written and read {took.ElapsedMilliseconds} ms after init began");
            await RunAsync(3, key: "", "get", "greeting", "--endpoint", Url(network, 3));
            using (var http = NewHttpClient())
                await UntilAsync(async () =>
                    (await http.GetFromJsonAsync<AllRangesSight>($"{Url(network, 1)}/v1/ranges", Token))!.Have(
                        replicas: 3
                    )
                );
            Report.Say($"every range has three replicas after {took.ElapsedMilliseconds} ms");

            await EndAllAsync();
            took.Restart();
            await StartAllAsync(network, first: 4);
            using (var http = NewHttpClient())
            {
                foreach (var host in (int[])[4, 5, 6])
                    Assert.Equal(
                        "hello",
                        await http.GetStringAsync(new Uri($"{Url(network, host)}/v1/kv/default/greeting"), Token)
                    ); // certificates name the new addresses
            }

            Report.Say($"all nodes serve again at other addresses after {took.ElapsedMilliseconds} ms");
            Promised.Within(BackWithin, took.Elapsed, "the start at other addresses");

            // The last one has no majority of the membership group.
            foreach (var process in _processes)
            {
                process.Terminate();
                await process.EndsWellAsync(Token);
            }
        }
        finally
        {
            await EndAllAsync();
        }
    }

    private static string Url(NamespaceNetwork network, int host) => $"https://{network.AddressOf(host)}:8080";

    private HttpClient NewHttpClient()
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.CertificateChainPolicy = new()
        {
            TrustMode = System.Security.Cryptography.X509Certificates.X509ChainTrustMode.CustomRootTrust,
            RevocationMode = default,
        };
        handler.SslOptions.CertificateChainPolicy.CustomTrustStore.ImportFromPemFile(_directory["data/ca.pem"]);
        return new HttpClient(handler) { DefaultRequestHeaders = { Authorization = new("Bearer", AdminKey) } };
    }

    private async Task StartAllAsync(NamespaceNetwork network, int first, params string[] toJoin)
    {
        foreach (var (host, node) in "abc".Select((node, index) => (first + index, $"{node}")))
        {
            string[] own =
                node == "a"
                    ? ["--data", "data"]
                    : ["--data", $"disk-{node}", "--join", network.AddressOf(first), .. toJoin];
            _processes.Add(
                GrainDbProcess.StartThrough(
                    [.. network.LauncherOf(host), GrainDbProcess.Binary],
                    _directory.Path,
                    new Dictionary<string, string>(),
                    ["--node", node, "--advertise", network.AddressOf(host), .. own]
                )
            );
        }

        await UntilAsync(() =>
            Task.FromResult(
                _processes.TrueForAll(process => process.Output.StartsWith("graindb ready", StringComparison.Ordinal))
            )
        );
    }

    private async Task UntilAsync(Func<Task<bool>> condition)
    {
        var waited = Stopwatch.StartNew();
        while (!await condition())
        {
            if (waited.Elapsed > Hanging.Limit || _processes.Exists(process => process.HasExited))
                Assert.Fail(string.Join("\n\n", _processes.Select(process => process.Errors)));
            await Task.Delay(100, Token); // between two questions to other processes
        }
    }

    private async Task EndAllAsync()
    {
        await Task.WhenAll(_processes.Select(process => process.DisposeAsync().AsTask())); // kill -9
        _processes.Clear();
    }

    private async Task<string> RunAsync(int exitCode, string key, params string[] arguments)
    {
        await using var process = GrainDbProcess.Start(
            _directory.Path,
            new Dictionary<string, string> { ["GRAINDB_CA"] = "data/ca.pem", ["GRAINDB_KEY"] = key },
            arguments
        );
        Assert.True(exitCode == await process.ExitAsync(Token), process.Errors);
        return process.Output;
    }
}
