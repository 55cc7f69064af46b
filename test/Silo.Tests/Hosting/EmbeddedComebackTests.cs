using System.Diagnostics;
using System.Net;
using System.Runtime.CompilerServices;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.TypeSystem;

namespace GrainDb.Silo.Tests.Hosting;

/// <summary>
/// An embedded cluster in the process of the test, so that the test can reach its silos. It runs alone, because metrics
/// belong to the process.
/// </summary>
[Collection(nameof(EmbeddedComebackTests))]
[CollectionDefinition(nameof(EmbeddedComebackTests), DisableParallelization = true)]
public sealed class EmbeddedComebackTests
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [LongFact]
    public Task After_a_fatal_error_of_any_node_all_come_back_and_their_old_hosts_are_freed() =>
        ComeBackAsync(nodes: 3, times: 2);

    [LongFact]
    public Task All_regions_come_back_and_link_again() => ComeBackAsync(nodes: 2, times: 1, "eu", "us");

    [LongFact]
    public Task A_hundred_comebacks_leave_nothing_behind() => ComeBackAsync(nodes: 1, times: 100);

    private static async Task ComeBackAsync(int nodes, int times, params string[] regions)
    {
        using var directory = new TemporaryDirectory();
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([new("GrainDb:LogLevel", "Error")])
            .Build();
        var options = ServerOptionsReader.Read(
            configuration,
            new Dictionary<string, string>
            {
                ["Data"] = directory["data"],
                ["Http"] = $"http://127.0.0.1:{(regions.Length == 0 ? TestPorts.Take() : 0)}",
                ["Nodes"] = $"{nodes / Math.Max(1, regions.Length)}",
                ["Regions"] = string.Join(',', regions),
            }
        );
        using var http = new HttpClient { BaseAddress = new Uri(options.Http.Url), Timeout = Hanging.Limit };
        http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        using var shutdown = new ShutdownSignal();
        await using var server = new Server(
            options,
            configuration,
            TextWriter.Synchronized(output),
            TextWriter.Synchronized(errors),
            TimeProvider.System
        );
        var running = Task.Run(() => server.RunAsync(shutdown), Cancelled);
        var earlier = new List<WeakReference>();
        try
        {
            await UntilAsync(async () => await GetAsync("/health/startup") is not null, "the server does not start");
            using var written = await http.PutAsync(
                new Uri("/v1/kv/default/key", UriKind.Relative),
                new StringContent("kept"),
                Cancelled
            );
            Assert.Equal(HttpStatusCode.Created, written.StatusCode);
            var typeNames = server.Nodes[0].Services.GetRequiredService<TypeConverter>();
            for (var count = 1; count <= times; count++)
            {
                earlier.AddRange(Fail(server, count % nodes));
                string[] metrics = [];
                await UntilAsync(
                    async () =>
                        (metrics = (await GetMetricsAsync())?.Split('\n') ?? []).Contains(
                            $"graindb_node_comebacks_total{{otel_scope_name=\"GrainDb\"}} {count}"
                        ),
                    $"no comeback {count}"
                );
                Assert.Equal(
                    nodes,
                    metrics.Count(line => line.StartsWith("graindb_range_without_quorum{", StringComparison.Ordinal))
                );
                Assert.Contains(metrics, line =>
                    line.StartsWith("orleans_catalog_activations{", StringComparison.Ordinal)
                );
                Assert.Equal("kept", await GetAsync("/v1/kv/default/key"));
                Assert.Same(typeNames, server.Nodes[^1].Services.GetRequiredService<TypeConverter>());
                if (count % 10 == 0)
                    ReportUse($"{count} comebacks");
            }

            await UntilAsync(() => Task.FromResult(AreCollected(earlier)), "an old host stays in memory");
            ReportUse("in the end");
        }
        finally
        {
            shutdown.Request();
            await running;
        }

        Assert.Equal(
            nodes + regions.Length,
            output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries).Length
        );

        async Task<string?> GetAsync(string path)
        {
            try
            {
                using var answer = await http.GetAsync(new Uri(path, UriKind.Relative), Cancelled);
                return answer.IsSuccessStatusCode ? await answer.Content.ReadAsStringAsync(Cancelled) : null;
            }
            catch (HttpRequestException) when (earlier.Count == 0)
            {
                return null; // it does not listen yet
            }
        }

        async Task<string?> GetMetricsAsync()
        {
            try
            {
                return await GetAsync("/metrics");
            }
            catch (HttpRequestException exception) when (exception.InnerException is IOException)
            {
                return null; // a host that is given up cuts off the answer that it has begun
            }
        }

        async Task UntilAsync(Func<Task<bool>> happened, string otherwise)
        {
            // Neither HTTP nor the collector sends an event.
            for (var waited = Stopwatch.StartNew(); !await happened(); await Task.Delay(200, Cancelled))
                Assert.True(waited.Elapsed < Hanging.Limit && !running.IsCompleted, $"{otherwise}: {errors}");
        }
    }

    /// <summary>Not inlined, so that the test keeps no reference to the hosts.</summary>
    /// <returns>The containers of all current hosts.</returns>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static List<WeakReference> Fail(Server server, int node)
    {
        var nodes = server.Nodes;
        var containers = nodes.Select(each => new WeakReference(each.Services)).ToList();
        nodes[node]
            .Services.GetRequiredService<IFatalErrorHandler>()
            .OnFatalException(server, "Test", new InvalidOperationException("a bug"));
        return containers;
    }

    private static bool AreCollected(List<WeakReference> references)
    {
        GC.Collect();
        GC.WaitForPendingFinalizers();
        return !references.Exists(reference => reference.IsAlive);
    }

    private static void ReportUse(string when)
    {
        using var process = Process.GetCurrentProcess();
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{when}: {GC.GetTotalMemory(forceFullCollection: true) >> 20} MiB of heap, {process.WorkingSet64 >> 20} "
                + $"MiB resident, {process.Threads.Count} threads, {process.HandleCount} handles"
        );
    }
}
