using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Values;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Silo.Tests.Hosting;

/// <summary>
/// What is made for a thing goes with it. Each round makes several things of each kind with new names, and ends them.
/// So a leak of any kind is larger than the slack of its count; the heap shows only large ones. Node a runs throughout.
/// The test runs alone, because the heap and the metrics belong to the process.
/// </summary>
[Collection(nameof(EmbeddedComebackTests))]
public sealed class ChurnTests : IAsyncDisposable
{
    private const int OfEachKind = 6;

    /// <summary>Ten rounds of them are more than a metric has places.</summary>
    private const int Indexes = 24;

    /// <summary>Longer than the database keeps anything that has ended.</summary>
    private static readonly TimeSpan Year = TimeSpan.FromDays(366);

    /// <summary>
    /// Sweeps come once a minute. Each merge gives the next range a new leader, which collects nothing for a minute. So
    /// this bounds the time until the next range goes, and not that of all.
    /// </summary>
    private static readonly TimeSpan ProgressWithin = TimeSpan.FromMinutes(4);

    private readonly AgeingCluster _cluster = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [LongFact]
    public async Task After_ten_rounds_all_is_where_it_was_after_the_second()
    {
        await _cluster.StartAsync();
        await PutAsync("inventory/apple", """{"available":1000,"price":"1.00"}""");
        await PutAsync("payments/accounts/ada", """{"balance":"1000.00"}""");
        await RoundsAsync(1, 2);
        var second = await MeasureAsync();
        await RoundsAsync(3, 10);

        // Grains and files go some seconds after what they were for.
        var (waited, grown) = (Stopwatch.StartNew(), new List<string>());
        await _cluster.UntilAsync(IsBackAsync, Hanging.Limit, "a node has ended");
        Assert.True(grown is [], string.Join('\n', grown));

        async Task<bool> IsBackAsync()
        {
            grown = [.. (await MeasureAsync()).Zip(second, (now, then) => now.Beyond(then)).OfType<string>()];
            return grown is [] || waited.Elapsed > TimeSpan.FromMinutes(1);
        }
    }

    private async Task RoundsAsync(int first, int last)
    {
        for (var round = first; round <= last; round++)
        {
            await ChurnKeyspacesAsync(round);
            await ChurnIndexesAsync(round);
            await ChurnApiKeysAsync();
            await ChurnLeasesAsync(round);
            await ChurnSagasAsync(round);
            await SlideWindowAsync(round);
            await _cluster.RestartAsync(round % 2 == 0 ? "b" : "c");
            await _cluster.PassAsync(Year);
        }

        while (await FindLeftAsync() is { } left)
        {
            var ranges = (await RangesOfWindowAsync()).Count;
            await _cluster.UntilAsync(
                async () => await FindLeftAsync() is null || (await RangesOfWindowAsync()).Count < ranges,
                ProgressWithin,
                left
            );
        }
    }

    private async Task ChurnKeyspacesAsync(int round)
    {
        foreach (var family in (string[])["strong", "eventual"])
        {
            var name = $"{family}{round}";
            await PutAsync(
                $"keyspaces/{name}",
                $$"""{"family":"{{family}}","partitioning":"hash","partitions":{{OfEachKind}}}"""
            );
            for (var key = 0; key < 4 * OfEachKind; key++)
                await PutAsync($"kv/{name}/{key}", "1");
            await DeleteAsync($"keyspaces/{name}?confirm={name}");
        }
    }

    private async Task ChurnIndexesAsync(int round)
    {
        var names = Enumerable.Range(0, Indexes).Select(index => $"i{round}-{index}").ToList();
        await PutAsync("kv/default/indexed", $$"""{"round":{{round}}}""");
        foreach (var name in names)
            await PutAsync($"keyspaces/default/indexes/{name}", """{"fields":[{"path":"$.round"}]}""");
        await _cluster.UntilAsync(
            async () =>
                await SeriesAsync() is var series
                && names.TrueForAll(name => series.Exists(each => IsLagOf(name, each))),
            Hanging.Limit,
            $"an index of round {round} has no series"
        );
        foreach (var name in names)
            await DeleteAsync($"keyspaces/default/indexes/{name}");

        static bool IsLagOf(string index, string series) =>
            series.StartsWith("graindb_index_lag_seconds", StringComparison.Ordinal)
            && series.Contains($"index=\"{index}\"", StringComparison.Ordinal);
    }

    /// <summary>Half of them are revoked, and the others expire.</summary>
    private async Task ChurnApiKeysAsync()
    {
        for (var key = 0; key < 2 * OfEachKind; key++)
        {
            var id = IdOf(await PostAsync("admin/keys", """{"name":"job","role":"reader","expires":"1h"}"""));
            if (key % 2 == 0)
                await DeleteAsync($"admin/keys/{id}");
        }
    }

    /// <summary>Half of them are ended, and the others run out.</summary>
    private async Task ChurnLeasesAsync(int round)
    {
        for (var lease = 0; lease < 2 * OfEachKind; lease++)
        {
            var id = IdOf(await PostAsync("leases", """{"ttl":"20s"}"""));
            await PutAsync($"kv/default/workers/{round}/{lease}?lease={id}", "1");
            if (lease % 2 == 0)
                await DeleteAsync($"leases/{id}");
        }
    }

    private async Task ChurnSagasAsync(int round)
    {
        foreach (var id in Enumerable.Range(0, OfEachKind).Select(order => $"o{round}-{order}"))
        {
            await PostAsync(
                "orders",
                $$$"""
                {"id":"{{{id}}}","customer":"Ada","lines":[{"sku":"apple","quantity":1}],"payment":{"account":"ada"}}
                """
            );
            Assert.Equal("completed", (await GetAsync($"orders/{id}?wait=50s")).GetProperty("status").GetString());
        }
    }

    /// <summary>Keys that rise with time fill several ranges, and expire before the next round.</summary>
    private async Task SlideWindowAsync(int round)
    {
        if (round == 1)
            await PutAsync("keyspaces/window", """{"retention":"1m"}""");
        var (known, value) = ((await RangesOfWindowAsync()).Max(), $"\"{new string('x', 100_000)}\"");
        for (var key = 0; key < 30; key++)
            await PutAsync($"kv/window/{round:00}/{key:00}?ttl=1h", value);
        await _cluster.UntilAsync(
            async () => (await RangesOfWindowAsync()).Count(id => id > known) >= 2,
            Hanging.Limit,
            "the window is not split"
        );
    }

    private async Task<List<long>> RangesOfWindowAsync() =>
        [
            .. (await GetAsync("keyspaces/window/layout"))
                .GetProperty("ranges")
                .EnumerateArray()
                .Select(range => range.GetProperty("id").GetInt64()),
        ];

    /// <summary>Null at rest. The first and the last range of a keyspace never go.</summary>
    private async Task<string?> FindLeftAsync()
    {
        if ((await GetAsync("sagas")).GetProperty("items") is var sagas && sagas.GetArrayLength() > 0)
            return $"sagas remain: {sagas}";
        if ((await GetAsync("count/default?prefix=workers/")).GetProperty("count").GetInt32() > 0)
            return "keys of leases remain";
        return (await RangesOfWindowAsync()).Count > 2
            ? $"ranges remain: {await GetAsync("ranges?keyspace=window")}"
            : null;
    }

    private async Task<Measure[]> MeasureAsync()
    {
        await PostAsync("admin/gc", json: null);
        await PostAsync("admin/checkpoint", json: null);

        // Orleans collects idle grains after minutes. This does not end those that are kept alive.
        var grains = _cluster.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
        await grains.ForceActivationCollection(TimeSpan.FromSeconds(10));
        var activations = await grains.GetDetailedGrainStatistics();
        var rows = await CatalogRowsAsync();
        await _cluster.ReadAllMetricsAsync();
        var (series, files) = (await SeriesAsync(), _cluster.ListFiles());
        FillBufferPool();
        Measure[] measures =
        [
            new("ranges", rows.Where(key => key.StartsWith("range", StringComparison.Ordinal)), Slack: 0),
            new("rows of the catalog", rows.Select(key => key.Split('/')[0]), Slack: 0),
            new("activations", activations.Select(grain => grain.GrainType.Split(',')[0]), Slack: 12),
            new("series", series.Select(line => line.Split('{')[0]), Slack: 60),
            new("files", files.Select(file => Path.GetExtension(file)), Slack: 30),
            new("kB of heap", GC.GetTotalMemory(forceFullCollection: true) >> 10, Slack: 4096, Parts: ""),
        ];
        TestContext.Current.TestOutputHelper?.WriteLine(
            string.Join(", ", measures.Select(each => $"{each.Value} {each.Name}"))
        );
        return measures;
    }

    /// <summary>The pool keeps two buffers of each size from their first use on, which may come in any round.</summary>
    private static void FillBufferPool()
    {
        for (var bytes = 2 * BufferPool.MaxSharedBytes; bytes <= BufferPool.MaxKeptBytes; bytes *= 2)
            Array.ForEach([BufferPool.Rent(bytes), BufferPool.Rent(bytes)], BufferPool.Return);
    }

    /// <summary>
    /// Without the last 20 splits and the last 64 deleted keyspaces. They stay on purpose, and two rounds have fewer.
    /// </summary>
    private async Task<List<string>> CatalogRowsAsync()
    {
        var all = new ScanQuery(
            default,
            null,
            Timestamp.Zero,
            Limit: 10_000,
            Reverse: false,
            KeysOnly: true,
            ResumeKey: null
        );
        var page = await _cluster
            .Services.GetRequiredService<IKeyValueStore>()
            .ScanAsync(SystemKeyspaces.Meta, all, ReadConsistency.Linearizable, Hanging.Limit, Token);
        Assert.Null(page.Failure);
        var deletions = Enumerable
            .Range(0, DeletedCommitsRow.MaxNames)
            .Select(row => $"{MetaRows.DeletedKeyspacesKey}/{row}");
        return
        [
            .. page
                .Items.Select(row => System.Text.Encoding.UTF8.GetString(row.Key.Span))
                .Where(key => !key.StartsWith("operation", StringComparison.Ordinal))
                .Except(deletions),
        ];
    }

    /// <summary>A histogram counts once.</summary>
    private async Task<List<string>> SeriesAsync() =>
        [
            .. (await _cluster.SendAsync(HttpMethod.Get, "/metrics"))
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Where(line =>
                    line[0] != '#'
                    && !line.Contains("_bucket{", StringComparison.Ordinal)
                    && !line.Contains("_sum{", StringComparison.Ordinal)
                ),
        ];

    private static string IdOf(string answer) => JsonElement.Parse(answer).GetProperty("id").GetString()!;

    private async Task<JsonElement> GetAsync(string path) =>
        JsonElement.Parse(await _cluster.SendAsync(HttpMethod.Get, $"/v1/{path}"));

    private Task<string> PutAsync(string path, string json) => _cluster.SendAsync(HttpMethod.Put, $"/v1/{path}", json);

    private Task<string> PostAsync(string path, string? json) =>
        _cluster.SendAsync(HttpMethod.Post, $"/v1/{path}", json);

    private Task<string> DeleteAsync(string path) => _cluster.SendAsync(HttpMethod.Delete, $"/v1/{path}");

    /// <summary>A number, by how much it varies without a leak, and what it consists of.</summary>
    private sealed record Measure(string Name, long Value, int Slack, string Parts)
    {
        public Measure(string name, IEnumerable<string> kinds, int Slack)
            : this(
                name,
                kinds.Count(),
                Slack,
                string.Join(
                    ' ',
                    kinds
                        .CountBy(kind => kind)
                        .OrderBy(kind => kind.Key, StringComparer.Ordinal)
                        .Select(kind => $"{kind.Key}={kind.Value}")
                )
            ) { }

        /// <summary>Null unless it has grown.</summary>
        public string? Beyond(Measure then) =>
            Value <= then.Value + Slack
                ? null
                : string.Create(
                    CultureInfo.InvariantCulture,
                    $"{then.Value} {Name} became {Value}: [{then.Without(this)}] became [{Without(then)}]"
                );

        private string Without(Measure other) =>
            string.Join(' ', Parts.Split(' ').Except(other.Parts.Split(' '), StringComparer.Ordinal));
    }
}
