using System.Globalization;

namespace GrainDb.Client.Tests;

/// <summary>
/// Scans of several pages, counts and deletions by range on five nodes whose clocks are up to 200 ms apart.
/// <para>
/// Each key has one writer, which counts up. Such a history is linearizable exactly if no read returns less than a
/// write or read that ended before it began, nor more than the writes that began before it ended.
/// </para>
/// </summary>
public sealed class SkewedScanTests
{
    private const int Nodes = 5;
    private const int Prefixes = 5;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Histories_with_scans_of_several_pages_and_counts_are_linearizable()
    {
        await using var cluster = await GrainDbCluster.StartAsync(new() { Nodes = Nodes, Patience = Hanging.Limit });
        var splitKeys = Enumerable.Range(1, Prefixes - 1).Select(prefix => $"r{prefix}/").ToArray();
        await CreateAsync(
            "single",
            new
            {
                partitions = Prefixes,
                replicationFactor = 1,
                splitKeys,
            }
        );
        await CreateAsync(
            "triple",
            new
            {
                partitions = Prefixes,
                replicationFactor = 3,
                splitKeys,
            }
        );
        await CreateAsync(
            "hashed",
            new
            {
                partitioning = "hash",
                partitions = 8,
                replicationFactor = 1,
            }
        );
        for (var node = 0; node < Nodes; node++)
            await cluster.ClockAsync(cluster.Nodes[node], TimeSpan.FromMilliseconds(50 * (node - 2)));
        var clients = cluster.Nodes.Select(node => new GrainDbClient($"{node.Address};Timeout=60")).ToList();
        try
        {
            foreach (var keyspace in (string[])["single", "triple", "hashed"])
            {
                var history = new History([.. clients.Select(client => client.Keyspace(keyspace))]);
                await history.FillAsync();
                // Alone, because other traffic carries the fastest clock to all nodes.
                await history.RunAsync(seed: 0, Prefixes, firstPrefix: 0);
                await Task.WhenAll(
                    Enumerable.Range(0, Prefixes).Select(prefix => history.RunAsync(prefix + 1, 1, prefix))
                );
                await history.DeleteAsync();
            }
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }

        async Task CreateAsync(string keyspace, object settings)
        {
            using var answer = await cluster
                .Nodes[0]
                .Http.PutAsJsonAsync(new Uri($"/v1/keyspaces/{keyspace}", UriKind.Relative), settings, Ending);
            Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(Ending));
        }
    }

    /// <summary>What is known about a number that one writer raises. Thread-safe.</summary>
    private sealed class Register
    {
        private readonly Lock _gate = new();
        private long _begun;
        private long _certain;

        /// <summary>The highest value of a write or read that has ended.</summary>
        public long Certain => Volatile.Read(ref _certain);

        public long Begun => Volatile.Read(ref _begun);

        public long Begin() => Interlocked.Increment(ref _begun);

        public void End(long value)
        {
            lock (_gate)
                _certain = Math.Max(_certain, value);
        }
    }

    /// <param name="nodes">One keyspace through each node.</param>
    private sealed class History(Keyspace<Blob>[] nodes)
    {
        /// <summary>So many keys come first, that a count needs a second page for the others.</summary>
        private const int Ballast = 10_000;

        private const int RoundsPerPrefix = 5;

        private static readonly KeyRange Values = KeyRange.Between("r", null);

        private readonly Register[] _values = [.. Enumerable.Range(0, Prefixes).Select(_ => new Register())];
        private readonly Register _added = new();
        private long _addsEnded;

        public async Task FillAsync()
        {
            var ballast = Enumerable.Range(0, Ballast).Select(number => ((Key)$"a/{number}", (Blob)""));
            var values = Enumerable.Range(0, Prefixes).Select(prefix => ((Key)KeyOf(prefix), (Blob)"0"));
            await nodes[0].PutManyAsync(ballast.Concat(values), cancellationToken: Ending);
        }

        /// <summary>Writes some prefixes through any node, and reads at once through another.</summary>
        public async Task RunAsync(int seed, int prefixes, int firstPrefix)
        {
            var random = new Random(seed);
            for (var round = 0; round < RoundsPerPrefix * prefixes; round++)
            {
                var prefix = firstPrefix + (round % prefixes);
                var value = _values[prefix].Begin();
                await Any().PutAsync(KeyOf(prefix), value.ToString(CultureInfo.InvariantCulture), null, Ending);
                _values[prefix].End(value);
                await ScanAsync(Any(), random.Next(2) == 0 ? Values : Values.Reversed());

                await Any().PutAsync($"r{prefix}/added/{_added.Begin()}", "", null, Ending);
                _added.End(Interlocked.Increment(ref _addsEnded));
                await CountAsync(Any());
            }

            Keyspace<Blob> Any() => nodes[random.Next(nodes.Length)];
        }

        /// <summary>A deletion at the slowest node takes what the fastest has just written.</summary>
        public async Task DeleteAsync()
        {
            for (var prefix = 0; prefix < Prefixes; prefix++)
                await nodes[^1].PutAsync($"r{prefix}/last", "", null, Ending);

            var deleted = await nodes[0].DeleteRangeAsync(KeyRange.All, Ending);

            Assert.Equal(Ballast + (2 * Prefixes) + _added.Begun, deleted);
            Assert.Equal(0, await nodes[1].CountAsync(KeyRange.All, Ending));
        }

        private static string KeyOf(int prefix) => $"r{prefix}/value";

        private async Task ScanAsync(Keyspace<Blob> keys, KeyRange range)
        {
            var least = Array.ConvertAll(_values, value => value.Certain);
            var (found, cursor) = (new Dictionary<string, long>(StringComparer.Ordinal), default(string));
            do
            {
                var page = await keys.ScanPageAsync(range, limit: 1 + (int)(_added.Begun / 4), cursor, Ending);
                foreach (var entry in page.Items.Where(entry => entry.Value.Text.Length > 0))
                    found.Add(entry.Key.ToString(), long.Parse(entry.Value.Text, CultureInfo.InvariantCulture));
                cursor = page.Cursor;
            } while (cursor is not null);

            for (var prefix = 0; prefix < Prefixes; prefix++)
            {
                Assert.InRange(found[KeyOf(prefix)], least[prefix], _values[prefix].Begun);
                _values[prefix].End(found[KeyOf(prefix)]);
            }
        }

        private async Task CountAsync(Keyspace<Blob> keys)
        {
            var least = _added.Certain;
            var added = await keys.CountAsync(KeyRange.All, Ending) - Ballast - Prefixes;
            Assert.InRange(added, least, _added.Begun);
            _added.End(added);
        }
    }
}
