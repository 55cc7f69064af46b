using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>
/// One replicated range of a cluster, looked at from inside its nodes, so that nothing has to be reachable for a look.
/// </summary>
internal sealed class WatchedRange(GrainDbCluster cluster, string keyspace, RangeDescriptor descriptor)
{
    public string Keyspace => keyspace;

    public RangeId Id => descriptor.Id;

    public RangeDescriptor Descriptor => descriptor;

    /// <summary>The nodes by index, in the order in which they are to lead.</summary>
    public int[] Order => [.. descriptor.Nodes.Select(IndexOf)];

    /// <summary>
    /// Makes a keyspace of one range and waits until the node that comes first in its order leads it and all have
    /// everything.
    /// </summary>
    public static async Task<WatchedRange> CreateAsync(GrainDbCluster cluster, string keyspace)
    {
        await cluster
            .Keyspaces(0)
            .CreateAsync(new KeyspaceDescriptor { Name = keyspace }, TestContext.Current.CancellationToken);
        return await FindAsync(cluster, keyspace);
    }

    /// <summary>The only range of a keyspace that is there.</summary>
    public static async Task<WatchedRange> FindAsync(GrainDbCluster cluster, string keyspace)
    {
        CatalogSnapshot snapshot = null!;
        await cluster.UntilAsync(async () => await LookAsync(cluster) is { } found && (snapshot = found) is not null);
        var range = new WatchedRange(cluster, keyspace, snapshot.FindKeyspace(keyspace)!.Ranges.Single());
        await range.UntilWrittenAsync(range.Order[0], "first", "value");
        await cluster.UntilAsync(() => Task.FromResult(range.Leads(range.Order[0]) && range.IsSettled()));
        return range;
    }

    /// <summary>A new view of the catalog; null while it changes its leader, as it may just after a start.</summary>
    private static async Task<CatalogSnapshot?> LookAsync(GrainDbCluster cluster)
    {
        try
        {
            return await cluster.Service<CatalogCache>(0).RefreshAsync(TestContext.Current.CancellationToken);
        }
        catch (GrainDbException)
        {
            return null;
        }
    }

    public static int IndexOf(string node) =>
        int.Parse(node["Silo_".Length..], System.Globalization.CultureInfo.InvariantCulture);

    public ReplicaHost Host(int node) => cluster.Service<ReplicaHost>(node);

    /// <summary>What a node says of its replica; null when it has none.</summary>
    public ReplicaReport? Report(int node) =>
        Array.Find(cluster.Service<NodeReplicas>(node).Report().Replicas, replica => replica.Range == Id);

    /// <summary>Who stands or leads on a node; null when nobody does.</summary>
    public RangeLeader? LeaderOn(int node) =>
        Host(node).Open.Where(open => open.Range == Id).Select(open => open.Leader).SingleOrDefault();

    /// <summary>Ends leadership on a node, where there is any.</summary>
    public async Task ReleaseAsync(int node)
    {
        foreach (var slot in Host(node).Open.Where(open => open.Range == Id))
        {
            if (slot.Leader is { } leader)
                await Host(node).HandOverAsync(leader, transferee: "");
        }
    }

    /// <summary>Whether a node leads and a quorum lately said so.</summary>
    public bool Leads(int node) =>
        LeaderOn(node) is { IsStopped: false, HasLease: true } leader && leader.Epoch > Epoch.Zero;

    /// <summary>Waits until the node that comes first leads, and keeps it the leader.</summary>
    public Task<HeldLeader> HoldLeaderAsync() => HoldLeaderAsync([Order[0]], Order);

    /// <summary>
    /// Waits until one of the candidates leads and all the nodes follow it, and keeps it their leader.
    /// </summary>
    /// <param name="candidates">Some of the nodes.</param>
    /// <param name="nodes">All that run and reach each other.</param>
    public async Task<HeldLeader> HoldLeaderAsync(int[] candidates, int[] nodes)
    {
        var turns = new List<IDisposable>();
        RangeLeader? found = null;
        await cluster.UntilAsync(async () =>
        {
            foreach (var node in nodes)
                turns.Add(await Host(node).FindSlot(Id)!.Lock.EnterAsync());
            found = candidates.Where(Leads).Select(LeaderOn).FirstOrDefault();
            if (found is { } leader && Array.TrueForAll(nodes, other => Report(other)?.Epoch == leader.Epoch))
                return true;
            turns.ForEach(turn => turn.Dispose());
            turns.Clear();
            return false;
        });
        return new HeldLeader(found!, turns);
    }

    /// <summary>Ends the leadership, and lets no node campaign until the result is disposed.</summary>
    public async Task<HeldSlots> HoldElectionAsync()
    {
        var turns = new List<IDisposable>();
        await cluster.UntilAsync(async () =>
        {
            foreach (var node in Order)
            {
                await ReleaseAsync(node);
                turns.Add(await Host(node).FindSlot(Id)!.Lock.EnterAsync());
            }

            if (Array.TrueForAll(Order, node => LeaderOn(node) is null))
                return true;
            turns.ForEach(turn => turn.Dispose());
            turns.Clear();
            return false;
        });
        return new HeldSlots(turns);
    }

    /// <summary>
    /// Puts a value while the leader may change, as a client must: again if it is told that the range is unavailable or
    /// the outcome unknown. Nothing else may fail.
    /// </summary>
    public async Task UntilWrittenAsync(int node, string key, string value)
    {
        Failure? failure = null;
        await cluster.UntilAsync(async () =>
            (failure = (await cluster.PutAsync(node, keyspace, key, value)).Failure)
                is not { Code: ErrorCode.Unavailable or ErrorCode.OutcomeUnknown }
        );
        Assert.Null(failure);
    }

    /// <summary>Whether all voters have all that any has, and have applied it.</summary>
    public bool IsSettled(params int[] nodes)
    {
        var reports = (nodes.Length > 0 ? nodes : Order).Select(Report).ToList();
        var last = reports.Max(report => report?.Lsn ?? default);
        return reports.TrueForAll(report =>
            report is { State: ReplicaState.Member } && report.Lsn == last && report.Applied == last
        );
    }

    /// <summary>What every node has of it and who leads, for a person.</summary>
    public override string ToString() =>
        string.Join(
            "; ",
            Order.Select(node =>
                $"node {node}: {Report(node)?.State} lsn {Report(node)?.Lsn} applied "
                + $"{Report(node)?.Applied}{(Leads(node) ? " leads" : "")}"
            )
        );

    /// <summary>
    /// Waits until the range is as it shall be when nothing is wrong and somebody uses it: the node that comes first
    /// leads, and all have everything.
    /// </summary>
    public async Task UntilWholeAsync()
    {
        try
        {
            await cluster.UntilAsync(async () =>
                (await cluster.GetAsync(Order[0], keyspace, "first")).Failure is null && IsSettled() && Leads(Order[0])
            );
        }
        catch (TimeoutException exception)
        {
            throw new TimeoutException($"{this}{Environment.NewLine}{exception.Message}", exception);
        }
    }

    /// <summary>Everything that a node's own replica holds at a snapshot, without anybody's help.</summary>
    private async Task<IReadOnlyList<ScanItem>> StateOnAsync(int node, Timestamp at)
    {
        var replica = cluster.Service<IGrainFactory>(node).GetGrain<IReplicaGrain>($"{Id}@Silo_{node}");
        var found = new List<ScanItem>();
        var alone = new ReadConsistency(ReadLevel.Eventual, default, default, LocalOnly: true);
        for (byte[]? start = []; start is not null; )
        {
            var scan = new RangeScan(
                start,
                null,
                at,
                KeyLimits.MaxScanLimit,
                false,
                false,
                KeyLimits.MaxScanPageBytes,
                null,
                descriptor.Generation
            )
            {
                Consistency = alone,
            };
            ScanResult page = null!;
            // Time has to be closed up to there.
            await cluster.UntilAsync(async () => (page = await replica.ScanAsync(scan)).Failure is null);
            found.AddRange(page.Items);
            start = page.ResumeKey;
        }

        return found;
    }

    /// <summary>All nodes have the same state, and it has these values.</summary>
    public async Task AssertSameStateAsync(Timestamp at, int atLeast)
    {
        var states = new List<string[]>();
        foreach (var node in Order)
            states.Add([
                .. (await StateOnAsync(node, at)).Select(item =>
                    $"{Convert.ToHexString(item.Key.Span)} {item.Version} {Convert.ToHexString(item.Value.Span)}"
                ),
            ]);
        Assert.True(states[0].Length >= atLeast, $"{states[0].Length} keys");
        Assert.All(states, state => Assert.Equal(states[0], state));
    }
}
