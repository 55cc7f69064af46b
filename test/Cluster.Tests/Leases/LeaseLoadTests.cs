using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace GrainDb.Cluster.Tests.Leases;

/// <summary>Runs alone, because it measures the whole process.</summary>
[CollectionDefinition(nameof(LeaseLoad), DisableParallelization = true)]
public sealed class LeaseLoad;

/// <summary>
/// Many holders renew over HTTP on three nodes, and then all die. The figures include the holders, which share the
/// process. <c>-showLiveOutput</c> prints them, and <c>GRAINDB_LEASES</c> chooses another number of leases.
/// </summary>
[Collection(nameof(LeaseLoad))]
public sealed class LeaseLoadTests(ITestOutputHelper output)
{
    private const int GrantsAtOnce = 32;

    /// <summary>
    /// Else a short stall opens a connection for each holder, and the process runs out of descriptors.
    /// </summary>
    private const int RenewalsAtOnce = 1000;

    /// <summary>One lease of so many has a key.</summary>
    private const int KeyEvery = 10;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Steady = 6 * TimeToLive;

    private static readonly int Leases = Environment.GetEnvironmentVariable("GRAINDB_LEASES") is { } text
        ? int.Parse(text, CultureInfo.InvariantCulture)
        : 10_000;

    private ConcurrentQueue<TimeSpan> _renewals = new();
    private int _failed;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task No_lease_of_many_ends_while_it_is_renewed()
    {
        await using var cluster = await LeaseHttp.StartAsync(3);
        using var death = CancellationTokenSource.CreateLinkedTokenSource(Token);
        using var turns = new SemaphoreSlim(RenewalsAtOnce);
        var holders = new Task[Leases];
        var idle = await CoresAsync(TimeToLive);
        await Parallel.ForAsync(
            0,
            Leases,
            new ParallelOptions { MaxDegreeOfParallelism = GrantsAtOnce, CancellationToken = Token },
            async (i, _) =>
            {
                var node = cluster.Nodes[i % cluster.Nodes.Count];
                var id = await node.GrantAsync("10s");
                holders[i] = RenewAsync(node, id, turns, death.Token);
                if (i % KeyEvery == 0)
                    await node.ExpectAsync(201, $"PUT /v1/kv/default/held/{i}?lease={id}", "1");
            }
        );

        _renewals = new();
        var cores = await CoresAsync(Steady);
        var renewals = _renewals.Order().ToArray();
        var memory = GC.GetTotalMemory(forceFullCollection: false);
        var kept = await CountKeysAsync(cluster.Nodes[0]);
        await death.CancelAsync();
        await Task.WhenAll(holders);
        Assert.Equal((Leases + KeyEvery - 1) / KeyEvery, kept);

        var dead = Stopwatch.StartNew();
        await cluster.UntilAsync(async () => await CountKeysAsync(cluster.Nodes[0]) == 0);
        output.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"""
                {Leases} leases: {renewals.Length / Steady.TotalSeconds:F0} renewals a second, {_failed} failed
                a renewal: median {Percentile(50):F1} ms, 99th percentile {Percentile(99):F1} ms
                cores: {cores:F2}, and {idle:F2} before the first lease; heap: {memory >> 20} MiB
                the last key went {dead.Elapsed.TotalSeconds:F1} s after the death of all holders
                """
            )
        );

        double Percentile(int percent) => renewals[renewals.Length * percent / 100].TotalMilliseconds;
    }

    private async Task RenewAsync(ClusterNode node, string id, SemaphoreSlim turns, CancellationToken death)
    {
        for (var pause = TimeToLive / 3 * Random.Shared.NextDouble(); ; )
        {
            await Task.Delay(pause, death).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (death.IsCancellationRequested)
                return;
            var sent = Stopwatch.GetTimestamp();
            await turns.WaitAsync(Token);
            var reply = await node.SendAsync($"POST /v1/leases/{id}/renew");
            turns.Release();
            var took = Stopwatch.GetElapsedTime(sent);
            Assert.True(reply.Status != 410, "a lease has ended");
            if (reply.Status == 200)
                _renewals.Enqueue(took);
            else
                Interlocked.Increment(ref _failed);
            pause = reply.Status == 200 && took < TimeToLive / 3 ? (TimeToLive / 3) - took : TimeToLive / 100;
        }
    }

    private static async Task<double> CoresAsync(TimeSpan during)
    {
        var (used, since) = (Environment.CpuUsage.TotalTime, Stopwatch.StartNew());
        await Task.Delay(during, Token);
        return (Environment.CpuUsage.TotalTime - used) / since.Elapsed;
    }

    private static async Task<int> CountKeysAsync(ClusterNode node) =>
        (await node.ExpectAsync(200, "GET /v1/kv/default?prefix=held/&keysOnly=true&limit=10000"))
            .Json.GetProperty("items")
            .GetArrayLength();
}
