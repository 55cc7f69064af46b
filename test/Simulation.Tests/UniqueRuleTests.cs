using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Keys;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Tests;

/// <summary>The scan after the registration of a unique rule sees every put that does not name the rule.</summary>
public sealed class UniqueRuleTests
{
    private const string Users = "users";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);
    private static readonly UniqueRegistration Rule = new("email", "u/"u8.ToArray(), []) { IsEnforced = true };

    [Fact]
    public void No_key_appears_after_the_scan_of_a_verification() =>
        Assert.All(Enumerable.Range(1, Effort.Of(2, 100)), seed => Assert.Empty(FindMissedKeys(seed)));

    [Theory, OnlyInCi]
    [InlineData(nameof(BarrierFaults.NodesUntold), 31)]
    [InlineData(nameof(BarrierFaults.IntentsIgnored), 8)]
    public void A_barrier_that_leaves_a_step_out_is_noticed(string error, int knownSeed)
    {
        using var made = DeliberateErrors.Make(typeof(BarrierFaults), error);
        SeedSearch.Notices(error, knownSeed, seed => FindMissedKeys(seed).Count > 0, maxSeeds: 200);
    }

    [Fact]
    public void A_verification_does_not_count_after_a_suspension_or_a_loss_of_keys()
    {
        using var cluster = Start(seed: 1);
        var first = Register(cluster);
        cluster.Insist("the suspension", node => RulesOf(node).SuspendAsync(Users, Rule.Name, default, default));
        var second = Register(cluster);
        Assert.Equal(ErrorCode.UniqueRuleUnverified, Complete(cluster, first));
        Assert.Null(Complete(cluster, second));
        Assert.True(IsVerified());

        cluster.Insist("the loss", node =>
            node.Catalog.UpdateAsync(view => GiveUpRow.Next(view, Users, node.Timestamps), CancellationToken.None)
        );

        Assert.False(IsVerified());
        Assert.Equal(ErrorCode.UniqueRuleUnverified, Complete(cluster, second));

        bool IsVerified() => cluster.Catalog.FindActive(Users)!.Keyspace.UniqueRules![0].IsVerified;
    }

    private static UniqueDirectory RulesOf(NodeProcess node) => node.Requests.UniqueRules;

    /// <summary>Two ranges of the rule's keys, and one before them. Not all their voters are the catalog's.</summary>
    private static SimulatedCluster Start(int seed)
    {
        var cluster = new SimulatedCluster(new(seed, Trace.None), Profile.WithFixedRanges(nodes: 5));
        byte[][] splitKeys = ["u/"u8.ToArray(), "u/5"u8.ToArray()];
        var keyspace = new KeyspaceDescriptor
        {
            Name = Users,
            Partitions = 3,
            SplitKeys = splitKeys,
            ReplicationFactor = 3,
        };
        new PlacedKeyspace(
            keyspace,
            [
                [],
                .. splitKeys,
            ],
            range => [range + 2, range + 3, range + 4]
        ).CreateIn(cluster);
        cluster.RefreshViews();
        return cluster;
    }

    /// <summary>
    /// Every node writes new keys without the rule, alone and in transactions over several ranges. Messages are late,
    /// and one node either dies or cannot reach the catalog for a while.
    /// </summary>
    private static List<string> FindMissedKeys(int seed)
    {
        using var cluster = Start(seed);
        var (isWriting, written, refused) = (true, 0, 0);
        foreach (var node in cluster.Running.SelectMany(node => Enumerable.Repeat(node, 3)).ToList())
            cluster.Begin(node, WriteAsync);
        cluster.Wait(TimeSpan.FromSeconds(1));
        cluster.Network.Faults = new() { LateShare = 0.02, LongDelay = TimeSpan.FromSeconds(1) };
        var (victim, catalog) = (cluster.Any(cluster.Names), cluster.Leading(RangeId.Meta)!);
        if (seed % 3 == 0)
            cluster.Lose(victim, cluster.Kill);
        else if (seed % 3 == 1 && victim != catalog)
            CutForAWhile(cluster, victim, catalog);

        List<string> seen = [];
        cluster.Insist("the scan of the verification", async node =>
        {
            await RulesOf(node).RegisterAsync(Users, Rule, notAfter: default, Timeout, CancellationToken.None);
            seen = await ScanAsync(node);
        });
        cluster.Wait(TimeSpan.FromSeconds(3));
        isWriting = false;
        cluster.HealNetwork();
        cluster.Wait(Timeout * 2);

        List<string> stored = [];
        cluster.Insist("the last scan", async node => stored = await ScanAsync(node));
        Assert.Empty(cluster.World.Failures);
        Assert.True(seen.Count > 0 && refused > 0, $"seed {seed}: {seen.Count} keys, and {refused} refusals");
        return [.. stored.Except(seen).Select(key => $"seed {seed}: {key}")];

        async Task WriteAsync(NodeProcess node)
        {
            while (isWriting)
            {
                var put = Put($"u/{cluster.Random.Next(10)}/{written++}");
                var failure =
                    written % 2 == 0
                        ? (await node.Requests.Keys.WriteAsync(Users, put, default, Timeout, default)).Failure
                        : (await TransactAsync(node, Put($"a/{written}"), put)).Failure;
                refused += failure?.Code == ErrorCode.UniqueRuleRequired ? 1 : 0;
                await Task.Delay(TimeSpan.FromMilliseconds(100 * cluster.Random.NextDouble()), node.Time);
            }
        }
    }

    private static void CutForAWhile(SimulatedCluster cluster, string from, string to)
    {
        var until = cluster.World.Elapsed + TimeSpan.FromSeconds(2);
        cluster.Network.Drops = message => message.From == from && message.To == to && cluster.World.Elapsed < until;
    }

    private static KeyWrite Put(string key) =>
        new(Encoding.UTF8.GetBytes(key), WriteKind.Put, "1"u8.ToArray(), "", WriteCondition.None, TimeToLive: null);

    private static ValueTask<TransactResult> TransactAsync(NodeProcess node, params KeyWrite[] puts) =>
        node.Requests.Transactions.TransactAsync(
            new() { Writes = [.. puts.Select(put => new TransactWrite(Users, put, Increment: null))] },
            Timeout,
            CancellationToken.None
        );

    private static async Task<List<string>> ScanAsync(NodeProcess node)
    {
        List<string> keys = [];
        var query = new ScanQuery(
            Rule.Prefix,
            End: null,
            AsOf: default,
            KeyLimits.MaxScanLimit,
            Reverse: false,
            KeysOnly: true,
            ResumeKey: null
        );
        do
        {
            var page = await node.Requests.Keys.ScanAsync(Users, query, ReadConsistency.Linearizable, Timeout, default);
            if (page.Failure is { } failure)
                throw new GrainDbException(failure);
            keys.AddRange(page.Items.Select(item => Encoding.UTF8.GetString(item.Key.Span)));
            query = query with { ResumeKey = page.ResumeKey, AsOf = page.ReadTimestamp };
        } while (query.ResumeKey is not null);

        return keys;
    }

    private static Timestamp Register(SimulatedCluster cluster)
    {
        var ticket = Timestamp.Zero;
        cluster.Insist("the registration", async node =>
            ticket = (await RulesOf(node).RegisterAsync(Users, Rule, default, Timeout, default)).Ticket
        );
        return ticket;
    }

    /// <summary>Returns the code of the refusal; null for none.</summary>
    private static ErrorCode? Complete(SimulatedCluster cluster, Timestamp ticket)
    {
        ErrorCode? code = null;
        cluster.Insist("the end of the verification", async node =>
        {
            try
            {
                await RulesOf(node).CompleteAsync(Users, Rule.Name, ticket, CancellationToken.None);
            }
            catch (GrainDbException refusal)
            {
                code = refusal.Failure.Code;
            }
        });
        return code;
    }
}
