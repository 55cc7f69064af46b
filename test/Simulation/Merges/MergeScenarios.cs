using System.Text;
using GrainDb.Engine.Planning;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;
using static GrainDb.Simulation.Requests.RequestHistory;

namespace GrainDb.Simulation.Merges;

/// <summary>Runs a <see cref="MergeScenario"/> on its own cluster, whose logs keep the product's reserve.</summary>
internal sealed class MergeScenarios(SimulatedCluster cluster)
{
    private const string Name = ControlKeys.Keyspace;
    private const int MaxWritesUntilFull = 500;

    private static readonly long Reserve = WalOptions.Default.ReservedFreeBytes;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly KeyspaceDescriptor Original = new() { Name = Name };

    private string Bounds =>
        string.Concat(cluster.Catalog.FindKeyspace(Name)!.Ranges.SelectMany(range => range.Start).Select(b => (char)b));

    /// <summary>Even seeds have one node, unless the scenario needs more. All others have three.</summary>
    /// <returns>The first broken promise; null if all hold.</returns>
    public static string? One(MergeScenario scenario, int seed, Trace trace)
    {
        var world = new World(seed, trace);
        var hasLoneCatalog = scenario is MergeScenario.EmptyBesideFullCatalog or MergeScenario.SplitBesideFullCatalog;
        var nodes = hasLoneCatalog || scenario == MergeScenario.SplitsThatWait || seed % 2 != 0 ? 3 : 1;
        var profile = Profile.WithFixedRanges(nodes);
        using var cluster = new SimulatedCluster(
            world,
            profile with
            {
                MergesRanges = true,
                CatalogVoters = hasLoneCatalog ? 1 : nodes,
                Capacity = new RangeCapacity { ProtectionScale = 0.003 },
                Wal = profile.Wal with { ReservedFreeBytes = Reserve },
            }
        );
        var scenarios = new MergeScenarios(cluster);
        Action run = scenario switch
        {
            MergeScenario.DeleteOnFullDisks => scenarios.DeleteOnFullDisks,
            MergeScenario.EmptyBesideFullCatalog => scenarios.EmptyBesideFullCatalog,
            MergeScenario.SplitBesideFullCatalog => scenarios.SplitBesideFullCatalog,
            MergeScenario.BrokenNextRange => scenarios.BrokenNextRange,
            MergeScenario.DeleteUnusedRanges => scenarios.DeleteUnusedRanges,
            MergeScenario.SplitsThatWait => scenarios.SplitsThatWait,
            _ => scenarios.KeptSplits,
        };
        if (!cluster.HasFailed)
            run();
        return world.Failures is [var first, ..] ? $"{scenario}: {first}" : null;
    }

    private void DeleteOnFullDisks()
    {
        string[] others = ["second", "third", "fourth"];
        cluster.Create(Original, [.. others.Select(name => Original with { Name = name })]);

        // Followers then take only the records that cannot be committed without them.
        FillDisks(cluster.Machines, free: Reserve * 3 / 4);
        UseUpLog("the catalog", LengthenRetentionAsync);
        UseUpLog("the range", node => PutAsync(node, "a"));

        cluster.Insist("a shorter retention", node => ChangeAsync(node, new(KeyspaceLimits.MinRetention)));
        Delete(Name);
        Delete(others[0]);
        Delete(others[1]);
        cluster.Expect(!Succeeds(node => CreateAsync(node, Original)), "a new keyspace uses the reserve");

        // The follower that was not needed has fallen behind, and is needed now.
        if (cluster.Machines.Length > 1)
            cluster.Lose(cluster.Machines.MaxBy(LastOfCatalog)!.Name, cluster.Kill);
        Delete(others[2]);

        static ulong LastOfCatalog(Machine node) => node.ReplicaOf(RangeId.Meta)!.Replica.Log.LastLsn.Value;
    }

    private void DeleteUnusedRanges()
    {
        byte[][] keys = [.. Enumerable.Range(100, 80).Select(key => Bytes($"{key}"))];
        var used = Original with { Name = "used" };
        cluster.Create(Original with { Partitions = keys.Length + 1, SplitKeys = keys }, used);
        cluster.Insist("a put", node => PutAsync(node, "a", used.Name));
        FillDisks(cluster.Machines, free: Reserve * 3 / 4);

        cluster.Expect(
            !Succeeds(node => DeleteAsync(node, Name)) && cluster.Catalog.FindActive(Name) is not null,
            "a deletion begins without the room to end"
        );

        // Reads open ranges as long as they may, and leave the room for another deletion.
        cluster.Expect(
            !keys.All(key => Succeeds(node => GetAsync(node, Encoding.UTF8.GetString(key)))),
            "the reserve holds all ranges"
        );
        Delete(used.Name);

        FillDisks(cluster.Machines, free: Reserve * 9 / 8);
        Delete(Name);
    }

    private void EmptyBesideFullCatalog()
    {
        var voter = CreateBesideCatalog();
        Split("b");
        Split("c");

        // Enough for GC thresholds, and too little for any write of the catalog.
        FillDisks([voter], free: Reserve * 11 / 16);
        UseUpLog("the catalog", LengthenRetentionAsync);
        PassRetention();
        cluster.Expect(Succeeds(node => GetAsync(node, "b")), "a full disk ends the reads of an empty range");

        voter.Disk.CapacityBytes = long.MaxValue;
        AwaitBounds("b");
    }

    private void SplitBesideFullCatalog()
    {
        var voter = CreateBesideCatalog();
        cluster.Insist("a put", node => PutAsync(node, "b"));

        // The catalog's log may have room for the split's first row, and none for the next.
        FillDisks([voter], free: Reserve * 11 / 16);
        Splitter.Split(cluster, At("b").Id, Bytes("b"));
        cluster.Wait(3 * Timeout);
        cluster.Expect(Bounds == "" && Succeeds(node => GetAsync(node, "b")), "a range is split beside a full catalog");

        voter.Disk.CapacityBytes = long.MaxValue;
        cluster.AwaitJobs();
        Split("b");
    }

    /// <summary>Creates the keyspace on a node that keeps its room, and returns the catalog's only voter.</summary>
    private Machine CreateBesideCatalog()
    {
        var voter = cluster.Catalog.FindRange(RangeId.Meta)!.Nodes.Single();
        cluster.Create(Original with { ReplicationFactor = 1 });
        string[] target = [cluster.Names.First(name => name != voter)];
        cluster.Change(view =>
            OperationRows.RowsOf(view, new(view.FindRange(At("a").Id)!, target, default), operation: "")
        );
        cluster.AwaitJobs();
        return cluster.MachineOf(voter);
    }

    private void BrokenNextRange()
    {
        CreateSplit("bcde");
        cluster.Insist("a put", node => PutAsync(node, "c"));
        var next = At("c");
        var mislaid = next.Nodes.Take((next.Replicas.Length / 2) + 1).Select(cluster.MachineOf).ToList();
        Rename($"{next.Id}", "mislaid");
        cluster.Insist("a get", node => GetAsync(node, "b"));
        cluster.Insist("a get", node => GetAsync(node, "d"));

        // The restarted nodes apply the split again. While they try to fill the broken range, nothing is sealed anyway.
        cluster.Wait(cluster.Profile.Replication.FillTimeout);
        PassRetention();
        cluster.Expect(Succeeds(node => GetAsync(node, "b")), "a sound range is merged into a broken one");
        cluster.Expect(Bounds == "bcd", $"a range that must stay holds others up: the bounds are {Bounds}");

        Rename("mislaid", $"{next.Id}");
        cluster.Insist("a get", node => GetAsync(node, "b"));
        AwaitBounds("bd");

        void Rename(string from, string to)
        {
            mislaid.ForEach(node => node.Kill());
            foreach (var node in mislaid)
            {
                node.HadDamage = true;
                node.Disk.Rename(Path.Combine(node.RangesDirectory, from), Path.Combine(node.RangesDirectory, to));
                node.Start();
            }
        }
    }

    private void KeptSplits()
    {
        CreateSplit("bcd");
        SetSplitKeys("bcdef");
        AwaitBounds("bcdef");
        PassRetention();
        cluster.Expect(Bounds == "bcdef", $"a named split is undone: the bounds are {Bounds}");
        cluster.Expect(Succeeds(node => CreateAsync(node, Original)), "the first definition is refused");

        SetSplitKeys("bcef");
        AwaitBounds("bcef");
    }

    private void SplitsThatWait()
    {
        cluster.Create(Original);
        cluster.Insist("a put", node => PutAsync(node, "a"));
        var (away, firstId) = (cluster.Any(cluster.Machines), cluster.Catalog.Catalog.NextRangeId);
        cluster.Lose(away.Name, cluster.Kill);
        cluster.Wait(Timeout);

        SetSplitKeys("b");
        cluster.Wait(2 * Timeout);
        cluster.Expect(Attempts() == 0, "a split writes the catalog although a voter is down");

        (away.Disk.CapacityBytes, away.HadDiskError) = (away.Disk.UsedBytes + (Reserve * 7 / 8), true);
        away.Start();
        cluster.Wait(4 * Timeout);
        cluster.Expect(
            Attempts() <= cluster.Machines.Length,
            $"a split without room is tried {Attempts()} times in 20 s"
        );

        away.Disk.CapacityBytes = long.MaxValue;
        AwaitBounds("b");

        long Attempts() => cluster.Catalog.Catalog.NextRangeId - firstId;
    }

    private void SetSplitKeys(string keys) =>
        cluster.Insist("new split keys", node =>
            ChangeAsync(node, new(null) { SplitKeys = [.. keys.Select(key => Bytes($"{key}"))] })
        );

    private RangeDescriptor At(string key) => cluster.Catalog.FindKeyspace(Name)!.Find(Bytes(key));

    private void CreateSplit(string keys)
    {
        cluster.Create(Original);
        foreach (var key in keys)
            Split($"{key}");
    }

    private void Split(string key)
    {
        cluster.Insist("a get", node => GetAsync(node, key));
        Splitter.Split(cluster, At(key).Id, Bytes(key));
        cluster.AwaitJobs();
        cluster.Expect(Bounds.Contains(key, StringComparison.Ordinal), $"the range is not split at {key}");
    }

    private void Delete(string keyspace)
    {
        cluster.Insist("a deletion on full disks", node => DeleteAsync(node, keyspace));
        cluster.Expect(cluster.Until(() => cluster.FindWork() is null, Timeout), "a deleted keyspace keeps its files");
    }

    private void FillDisks(Machine[] machines, long free)
    {
        foreach (var node in machines)
            (node.Disk.CapacityBytes, node.HadDiskError) = (node.Disk.UsedBytes + free, true);
        cluster.Wait(TimeSpan.FromSeconds(2)); // the nodes measure their disks once a second
    }

    /// <summary>A log on a full disk takes writes as long as they fit into its last segment.</summary>
    private void UseUpLog(string what, Func<NodeProcess, Task> write)
    {
        var count = 0;
        while (count < MaxWritesUntilFull && !cluster.HasFailed && Succeeds(write))
            count++;
        cluster.Expect(count < MaxWritesUntilFull, $"ordinary writes of {what} use the reserve");
    }

    /// <summary>Lets the retention pass, and gives each empty range the time to go.</summary>
    private void PassRetention()
    {
        Array.ForEach(cluster.Machines, machine => machine.Clocks.WallOffset += 2 * Original.Retention);
        cluster.Wait(TimeSpan.FromSeconds(10));
    }

    private void AwaitBounds(string bounds) =>
        cluster.Expect(
            cluster.Until(() => Bounds == bounds, SimulatedCluster.EndsWithin),
            $"the bounds are {Bounds}, and not {bounds}"
        );

    /// <summary>Makes one attempt. A request that is not answered in time has failed.</summary>
    private bool Succeeds(Func<NodeProcess, Task> request)
    {
        var isDone = false;
        cluster.Begin(cluster.Any(cluster.Running), async node =>
        {
            await request(node);
            isDone = true;
        });
        cluster.World.RunUntil(() => isDone, 3 * Timeout);
        return isDone;
    }

    private Task LengthenRetentionAsync(NodeProcess node) =>
        ChangeAsync(node, new(cluster.Catalog.FindKeyspace(Name)!.Keyspace.Retention + TimeSpan.FromSeconds(1)));

    private static Task<KeyspaceChange> ChangeAsync(NodeProcess node, KeyspacePatch patch) =>
        node.Node.Control.Keyspaces.UpdateAsync(Name, patch, null, CancellationToken.None);

    private static Task<KeyspaceChange> CreateAsync(NodeProcess node, KeyspaceDescriptor keyspace) =>
        node.Node.Control.Keyspaces.CreateAsync(keyspace, null, CancellationToken.None);

    private static async Task DeleteAsync(NodeProcess node, string keyspace)
    {
        if ((await node.Catalog.RefreshAsync(CancellationToken.None)).FindKeyspace(keyspace) is not null)
            await node.Node.Control.Keyspaces.DeleteAsync(keyspace, null, CancellationToken.None);
    }

    private static async Task GetAsync(NodeProcess node, string key) =>
        Require((await ControlKeys.GetAsync(node, Bytes(key))).Failure);

    private static async Task PutAsync(NodeProcess node, string key, string keyspace = Name)
    {
        var put = ControlKeys.Put(Bytes(key));
        Require((await node.Requests.Keys.WriteAsync(keyspace, put, default, Timeout, CancellationToken.None)).Failure);
    }

    private static void Require(Failure? failure)
    {
        if (failure is not null)
            throw new GrainDbException(failure);
    }
}
