using System.Collections.Concurrent;
using System.Diagnostics;
using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// A program that uses <see cref="GrainDbClient"/> and handles no error notices <c>kill -9</c> of its node only as
/// latency.
/// </summary>
public sealed class ClientUnderKillsTests
{
    private const int Writers = 16;
    private const int RoundsBetweenFaults = 10;
    private const string Total = "r1/total";
    private const string End = "r0/end";

    /// <summary>
    /// The longest time limit of the client, because a busy machine can stand still for more than the usual ten
    /// seconds.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly ConcurrentDictionary<string, string> _versions = new();
    private readonly ConcurrentBag<long> _totals = [];
    private readonly ConcurrentBag<TimeSpan> _latencies = [];
    private volatile Milestone _milestone = new(Writers, RoundsBetweenFaults);
    private volatile bool _stops;

    [LongFact]
    public async Task No_call_fails_no_write_is_lost_or_doubled_and_a_watch_has_no_gap()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var cluster = await FaultCluster.StartAsync(
            FaultRun.Nodes,
            new LoopbackNetwork(),
            null,
            cancellationToken
        );

        // Each node is the first endpoint of one client. So every kill breaks a watch and requests that are under way.
        using var first = Connect(cluster, 0);
        using var second = Connect(cluster, 1);
        using var third = Connect(cluster, 2);
        GrainDbClient[] clients = [first, second, third];
        var numbers = first.Keyspace<long>(FaultCluster.Keyspace);
        var from = await numbers.PutAsync(Total, 0, cancellationToken: cancellationToken);
        var watches = clients
            .Select(client =>
                client
                    .Keyspace<long>(FaultCluster.Keyspace)
                    .WatchAsync(from: from, cancellationToken: cancellationToken)
                    .TakeWhile(change => change.Key != End)
                    .ToListAsync(cancellationToken)
                    .AsTask()
            )
            .ToList();
        var writers = Enumerable
            .Range(0, Writers)
            .Select(writer => WriteAsync(clients[writer % clients.Length], writer, cancellationToken))
            .ToList();

        var (clock, kills) = (Stopwatch.StartNew(), 0);
        for (; FaultRun.Duration is { } duration ? clock.Elapsed < duration : kills < FaultRun.Nodes; kills++)
        {
            var victim = cluster.Nodes[kills % FaultRun.Nodes];
            await AllWriteAsync();
            await victim.KillAsync(cancellationToken);
            await AllWriteAsync();
            victim.Start();
            await cluster.ReadyAsync(cancellationToken);
        }

        _stops = true;
        var rounds = await Task.WhenAll(writers);
        await numbers.PutAsync(End, 0, cancellationToken: cancellationToken);
        Report.Say(
            $"{kills} kills, {rounds.Sum()} rounds of a put, an increment and a transaction; "
                + $"the slowest round took {_latencies.Max().TotalMilliseconds:0} ms"
        );

        var stored = await numbers
            .ScanAsync()
            .ToDictionaryAsync(entry => entry.Key.ToString(), cancellationToken: cancellationToken);
        Assert.All(_versions, put => Assert.Equal(put.Value, stored[put.Key].Version));
        Assert.Equal(CountTo(rounds.Sum()), _totals.Order());
        Assert.Equal(rounds.Sum(), stored[Total].Value);
        Assert.All(rounds, (count, writer) =>
            Assert.All(CountsOf(writer), key => Assert.Equal(count, stored[key].Value))
        );
        foreach (var changes in await Task.WhenAll(watches).WaitAsync(Hanging.Limit, cancellationToken))
        {
            // Every key counted from 1 to its present value, so a gap and a repetition both show.
            var seen = changes.ToLookup(change => change.Key.ToString(), change => change.Value);
            Assert.All(stored, entry => Assert.Equal(CountTo(entry.Value.Value), seen[entry.Key]));
            Assert.Equal(
                changes.Select(change => change.Version).Order(StringComparer.Ordinal),
                changes.Select(change => change.Version)
            );
        }

        async Task AllWriteAsync()
        {
            _milestone = new(Writers, RoundsBetweenFaults);
            await await Task.WhenAny([.. writers, .. watches, _milestone.Reached])
                .WaitAsync(Hanging.Limit, cancellationToken); // writers and watches end early only by failing
        }
    }

    private static GrainDbClient Connect(FaultCluster cluster, int first) =>
        new(
            new GrainDbClientOptions
            {
                Endpoints = [.. cluster.Nodes.Skip(first).Concat(cluster.Nodes.Take(first)).Select(node => node.Url)],
                PreferNearest = false,
                Timeout = Patience,
            }
        );

    private static IEnumerable<long> CountTo(long last) =>
        Enumerable.Range(1, (int)last).Select(number => (long)number);

    private static string[] CountsOf(int writer) => [$"r0/count/{writer}", $"r2/count/{writer}"];

    /// <returns>Its number of rounds.</returns>
    private async Task<int> WriteAsync(GrainDbClient client, int writer, CancellationToken cancellationToken)
    {
        var numbers = client.Keyspace<long>(FaultCluster.Keyspace);
        var round = 0;
        for (; !_stops; round++)
        {
            await StartingNodes.GiveWayAsync();
            var began = Stopwatch.GetTimestamp();
            var key = $"{FaultCluster.RangePrefix(round % FaultCluster.Ranges)}put/{writer}/{round}";
            _versions[key] = await numbers.PutAsync(key, 1, cancellationToken: cancellationToken);
            _totals.Add(await numbers.IncrementAsync(Total, cancellationToken: cancellationToken));
            await client.TransactAsync(
                async txn =>
                {
                    foreach (var count in CountsOf(writer))
                        await txn.PutAsync(
                            numbers,
                            count,
                            ((await txn.GetAsync(numbers, count, cancellationToken))?.Value ?? 0) + 1,
                            cancellationToken: cancellationToken
                        );
                },
                new TransactionOptions { RetryFor = Hanging.Limit },
                cancellationToken
            );
            _latencies.Add(Stopwatch.GetElapsedTime(began));
            _milestone.Count(writer);
        }

        return round;
    }
}
