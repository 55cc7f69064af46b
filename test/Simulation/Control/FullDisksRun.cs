using GrainDb.Engine.Routing;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Control;

/// <summary>
/// All disks fill at once, at any point of a segment, and writes use up what the logs have left. Reads must go on,
/// also after a pause, and writes must return with the room.
/// </summary>
internal static class FullDisksRun
{
    private const int MaxWritesUntilFull = 300;

    private static readonly byte[] Expiring = [.. "expiring"u8];

    /// <summary>Returns the first broken property; null if all hold.</summary>
    /// <param name="seed">Decides everything.</param>
    /// <param name="trace">Gets what happens.</param>
    /// <param name="mustStick">Whether the seed was chosen because followers refuse a logged record in it.</param>
    public static string? One(int seed, Trace trace, bool mustStick = false)
    {
        var world = new World(seed, trace);
        var profile = Profile.WithFixedRanges(nodes: 3);
        var reserve = WalOptions.Default.ReservedFreeBytes;
        using var cluster = new SimulatedCluster(
            world,
            profile with
            {
                UnloadIdleAfter = TimeSpan.FromSeconds(15),
                Wal = profile.Wal with { ReservedFreeBytes = reserve },
            }
        );
        if (!cluster.HasFailed)
            Run(cluster, free: reserve * (seed % 4) / 3, mustStick);
        return world.Failures.FirstOrDefault();
    }

    private static void Run(SimulatedCluster cluster, long free, bool mustStick)
    {
        var keys = new ControlKeys(cluster) { HasIdempotencyKeys = mustStick };
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        keys.Write(1 + cluster.Random.Next(60));
        cluster.Wait(TimeSpan.FromSeconds(5));
        var range = keys.Ranges[0].Id;
        cluster.Handovers.Clear();
        cluster.Insist("a key that expires", PutExpiringAsync);
        var failures = new List<List<Failure>>();

        foreach (var node in cluster.Machines)
            (node.Disk.CapacityBytes, node.HadDiskError) = (node.Disk.UsedBytes + free, true);
        for (var count = 0; count < MaxWritesUntilFull && cluster.Serving(range) is { NoRoomReason: null }; count++)
            failures.Add(keys.Write(1));
        cluster.Expect(cluster.Serving(range) is not { NoRoomReason: null }, "writes use the reserve");
        cluster.Wait(TimeSpan.FromSeconds(12)); // the last writes run out of time
        cluster.Expect(
            !mustStick || failures.Exists(each => each is [{ Outcome: Outcome.Unknown }]),
            "no record sticks in this seed any more, so choose another"
        );

        if (mustStick)
        {
            ExpectRefusedReads(cluster, range);
            ExpectScansBeforeRecord(cluster);
            ExpectUnknownAtOnce(cluster, keys);
            ExpectFewWaitingWrites(cluster, keys);
        }

        // A checkpoint can give a node enough room back, and then that node should lead.
        cluster.Expect(!cluster.Handovers.Exists(each => each.FleesToFull), "a full leader hands over to a full node");
        cluster.Expect(keys.FindMissing() is [], "a key is lost on full disks");
        cluster.Insist("reading the expired key", async node =>
            cluster.Expect(!(await ControlKeys.GetAsync(node, Expiring)).Found, "a key outlives its expiry")
        );
        cluster.Wait(3 * cluster.Profile.UnloadIdleAfter);
        cluster.Expect(keys.FindMissing() is [], "a key is lost on idle, full disks");

        var leader = cluster.Leading(range);
        foreach (var node in cluster.Machines.Where(node => node.Name != leader))
            node.Disk.CapacityBytes = long.MaxValue;
        var before = keys.Acknowledged.Count;
        keys.Write(1);
        cluster.Expect(
            cluster.Until(() => keys.Acknowledged.Count > before, TimeSpan.FromSeconds(10)),
            "the nodes with room do not take over the writes"
        );
    }

    /// <summary>A read that waited for the record would outlast its caller in the leader's memory.</summary>
    private static void ExpectRefusedReads(SimulatedCluster cluster, RangeId range) =>
        cluster.Insist("reading behind a record that sticks", cluster.Leading(range), async _ =>
        {
            var leader = cluster.Serving(range)!;
            var (generation, now) = (leader.Descriptor.Generation, leader.Replica.Clock.Now());
            var scan = new RangeScan([], null, default, 10, false, false, 1 << 20, null, generation);
            var missing = ControlKeys.Put([.. "missing"u8]) with { Kind = WriteKind.Delete, Value = default };
            cluster.Expect(leader.TryRead(new(Expiring, default, generation)) is null, "a key outlives its expiry");
            Failure?[] answers =
            [
                (await leader.ReadAsync(new(Expiring, default, generation))).Failure,
                (await leader.ScanAsync(scan)).Failure,
                (await leader.ScanAsync(scan with { AsOf = now })).Failure,
                (await leader.WriteAsync(new([missing], generation))).Failure,
            ];
            cluster.Expect(
                answers.All(each => each?.Detail.Contains("too few of its replicas have free space") == true),
                "a read behind a record that sticks is not told of the full disks"
            );
        });

    /// <summary>Only the key that has expired since is refused, also if it lies behind the first page.</summary>
    private static void ExpectScansBeforeRecord(SimulatedCluster cluster) =>
        cluster.Insist("scanning behind a record that sticks", async node =>
        {
            byte[] after = [.. Expiring, 0];
            var query = new ScanQuery(after, null, default, 1, Reverse: true, KeysOnly: false, ResumeKey: null);
            foreach (var each in (ScanQuery[])[query, query with { Limit = 1000, Reverse = false, CountOnly = true }])
            {
                var page = await ScanAsync(each);
                cluster.Expect(page.Items.Count + page.Counted > 0, $"a scan finds nothing: {page.Failure}");
                page = await ScanAsync(each with { Start = Expiring });
                cluster.Expect(page.Failure is not null, "a key outlives its expiry in a scan");
            }

            ValueTask<ScanResult> ScanAsync(ScanQuery each) =>
                node.Requests.Keys.ScanAsync(ControlKeys.Keyspace, each, default, TimeSpan.FromSeconds(1), default);
        });

    /// <summary>A retry that waited for its record would keep its body in the leader's memory.</summary>
    private static void ExpectUnknownAtOnce(SimulatedCluster cluster, ControlKeys keys) =>
        cluster.Insist("retrying the writes that stick", async node =>
        {
            var unknown = 0;
            foreach (var key in keys.Unknown)
            {
                var began = cluster.World.Elapsed;
                if ((await keys.PutAsync(node, key)).Failure is not { Outcome: Outcome.Unknown })
                    continue;
                unknown++;
                cluster.Expect(cluster.World.Elapsed - began < TimeSpan.FromSeconds(1), "a retry waits for its record");
            }

            cluster.Expect(unknown > 0, "a retry does not meet its record");
        });

    /// <summary>Each write that waits for room keeps a connection and a place that reads need.</summary>
    private static void ExpectFewWaitingWrites(SimulatedCluster cluster, ControlKeys keys)
    {
        const int TooMany = 20;
        var (node, refused) = (cluster.Any(cluster.Running), 0);
        for (var count = 0; count < RangeWaits.MostWaiting + TooMany; count++)
            cluster.Begin(node, async _ =>
            {
                var put = ControlKeys.Put(keys.NewKey());
                var timeout = 2 * RangeWaits.Patience;
                var result = await node.Requests.Keys.WriteAsync(ControlKeys.Keyspace, put, default, timeout, default);
                refused += result.Failure is { Code: ErrorCode.Unavailable, Outcome: Outcome.NotApplied } ? 1 : 0;
            });
        cluster.Wait(RangeWaits.Patience * 0.9);
        cluster.Expect(refused == TooMany, $"{refused} writes give up early, in place of {TooMany}");
        cluster.Wait(RangeWaits.Patience * 1.5);
    }

    private static async Task PutExpiringAsync(NodeProcess node)
    {
        var put = ControlKeys.Put(Expiring) with { TimeToLive = TimeSpan.FromSeconds(10) };
        var timeout = TimeSpan.FromSeconds(5);
        var result = await node.Requests.Keys.WriteAsync(ControlKeys.Keyspace, put, default, timeout, default);
        if (result.Failure is { } failure)
            throw new GrainDbException(failure);
    }
}
