using GrainDb.Engine.Control;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Tests;

/// <summary>A recovery that begins sooner than those of the seeds.</summary>
public sealed class RecoveryTests
{
    [Theory]
    [InlineData(null, null)]
    [InlineData(nameof(ControlFaults.PreviewAtOnce), ErrorCode.PlanOutdated)]
    public void A_write_to_the_remaining_leader_does_not_outdate_a_preview(string? error, ErrorCode? expected)
    {
        using var made = DeliberateErrors.Make(typeof(ControlFaults), error);
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(4));
        cluster.Create(new() { Name = ControlKeys.Keyspace, ReplicationFactor = 2 });
        var keys = new ControlKeys(cluster);
        keys.Write(5);
        var leader = cluster.Leading(keys.Ranges[0].Id)!;
        var lost = keys.Ranges[0].Nodes.Single(node => node != leader);
        var request = new RecoveryRequest([lost], ControlKeys.Keyspace);

        // As on one host, the others hear of the death at once. The leader then still has its lease.
        cluster.Members.DeclareDeadLater(cluster[lost]);
        cluster.Wait(MemberTable.DeclaredDeadAfter);
        cluster.Kill(lost);
        cluster.Wait(MemberTable.AnnouncedWithin);
        RecoveryPreview preview = null!;
        cluster.Insist("a preview", async node =>
            preview = await node.Node.Repairs.Recovery.PreviewAsync(request, CancellationToken.None)
        );
        keys.Write(1, through: leader);
        ErrorCode? refusal = null;
        cluster.Insist("a recovery", async node =>
        {
            try
            {
                await node.Node.Repairs.Recovery.RecoverAsync(request, preview.Plan, CancellationToken.None);
            }
            catch (GrainDbException refused)
            {
                refusal = refused.Failure.Code;
            }
        });

        Assert.Single(preview.Ranges);
        Assert.Equal(expected, refusal);
        Assert.Empty(cluster.World.Failures);
    }

    [Fact]
    public void A_successor_is_not_called_lost_before_it_is_filled()
    {
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(4));
        cluster.Create(new() { Name = ControlKeys.Keyspace, ReplicationFactor = 2 });
        var keys = new ControlKeys(cluster);
        keys.Write(5);
        var old = keys.Ranges[0];
        var (kept, request) = (
            cluster[old.Replicas[0].Node],
            new RecoveryRequest([old.Replicas[1].Node], old.Keyspace)
        );
        cluster.Kill(old.Replicas[1].Node);
        cluster.Wait(MemberTable.DeclaredDeadAfter * 3);
        cluster.Begin(kept, async node =>
        {
            var preview = await node.Node.Repairs.Recovery.PreviewAsync(request, CancellationToken.None);
            await node.Node.Repairs.Recovery.RecoverAsync(request, preview.Plan, CancellationToken.None);
        });
        Assert.True(cluster.Until(() => keys.Ranges[0].Id != old.Id, SimulatedCluster.EndsWithin));
        var successor = keys.Ranges[0];

        // Without an explanation, a deletion or a split would begin, and could not end.
        var report = new ReplicaReport
        {
            Range = successor.Id,
            Replica = successor.Replicas[0].Id,
            State = ReplicaState.Recovering,
        };
        var waits = $"until node {kept.Name} has filled it";
        Assert.Contains(waits, ExplainNow(), StringComparison.Ordinal);
        Assert.Contains(waits, Explain([report with { IsUnfilled = true }]), StringComparison.Ordinal);
        Assert.Contains("has lost records", Explain([report]), StringComparison.Ordinal);
        Assert.Contains("is broken", Explain([report with { State = ReplicaState.Broken }]), StringComparison.Ordinal);
        Assert.True(cluster.Until(() => ExplainNow() is null, SimulatedCluster.EndsWithin));

        string? ExplainNow() => Explain(kept.Node.Replicas.All.Report().Replicas);

        string? Explain(ReplicaReport[] replicas) =>
            LostMajority.Explain(successor, cluster.Catalog, _ => new(null, replicas.ToDictionary(each => each.Range)));
    }

    [Fact]
    public void An_unfilled_voter_counts_only_while_its_split_may_fill_it()
    {
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(3));
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        var keys = new ControlKeys(cluster);
        keys.Write(5);
        Splitter.Split(cluster, keys.Ranges[0].Id, keys.NewKey('m'));
        Assert.True(cluster.Until(() => cluster.Catalog.Splits.Any(), SimulatedCluster.EndsWithin));
        var upper = cluster.Catalog.Splits.Single().New;

        Assert.Null(Explain(isUnfilled: true));
        Assert.Contains("has lost records", Explain(isUnfilled: false), StringComparison.Ordinal);
        cluster.AwaitJobs();
        Assert.Contains("has not been filled", Explain(isUnfilled: true), StringComparison.Ordinal);

        string? Explain(bool isUnfilled) => LostMajority.Explain(upper, cluster.Catalog, node =>
            {
                var report = new ReplicaReport
                {
                    Range = upper.Id,
                    Replica = upper.On(node)!.Id,
                    State = ReplicaState.Recovering,
                    IsUnfilled = isUnfilled,
                };
                return new(null, new Dictionary<RangeId, ReplicaReport> { [upper.Id] = report });
            });
    }

    /// <summary>The second case has no time, so each preview ends after its first hundred ranges.</summary>
    [Theory, OnlyInCi]
    [InlineData(12, 2, 15)]
    [InlineData(220, 2000, 0)]
    public void Further_plans_take_the_ranges_that_one_leaves(int ranges, int atOnce, int seconds)
    {
        var control = ControlOptions.Default with
        {
            ReplacedAtOnce = atOnce,
            SurveyTime = TimeSpan.FromSeconds(seconds),
        };
        using var cluster = new SimulatedCluster(
            new World(1, Trace.None),
            Profile.WithFixedRanges(3) with
            {
                Control = control,
            }
        );
        cluster.Create(
            new()
            {
                Name = ControlKeys.Keyspace,
                ReplicationFactor = 2,
                SplitKeys =
                [
                    .. Enumerable
                        .Range(1, ranges - 1)
                        .Select(at => new[] { (byte)('a' + (at * 26 / ranges)), (byte)at }),
                ],
            }
        );
        var keys = new ControlKeys(cluster);
        keys.Write(30);
        var lost = cluster.Names.MaxBy(node => keys.Ranges.Count(range => range.On(node) is not null))!;
        var stranded = keys.Ranges.Count(range => range.On(lost) is not null);
        cluster.Kill(lost);
        cluster.Wait(MemberTable.DeclaredDeadAfter * 3);

        var (request, previews) = (new RecoveryRequest([lost], ControlKeys.Keyspace), new List<RecoveryPreview>());
        do
        {
            cluster.Insist("a recovery", async node =>
            {
                var preview = await node.Node.Repairs.Recovery.PreviewAsync(request, CancellationToken.None);
                if (preview.Ranges is not [])
                    await node.Node.Repairs.Recovery.RecoverAsync(request, preview.Plan, CancellationToken.None);
                previews.Add(preview);
            });
        } while (!cluster.HasFailed && previews[^1].Remaining > 0);
        cluster.Wait(TimeSpan.FromSeconds(10));

        Assert.Empty(cluster.World.Failures);
        Assert.Equal(Math.Min(atOnce, 100), previews[0].Ranges.Count);
        Assert.Equal(stranded - previews[0].Ranges.Count, previews[0].Remaining);
        Assert.Equal(stranded, previews.Sum(preview => preview.Ranges.Count));
        Assert.Empty(keys.FindMissing());
    }

    /// <summary>The preview has no time, so it ends after a hundred ranges. The lost one comes first.</summary>
    [Fact]
    public void A_preview_opens_several_replicas_at_once_and_none_for_a_range_that_was_not_split_off_it()
    {
        const int Ranges = 120;
        var profile = Profile.WithFixedRanges(3) with
        {
            CatalogVoters = 1,
            Control = ControlOptions.Default with { SurveyTime = TimeSpan.Zero },
        };
        using var cluster = new SimulatedCluster(new World(1, Trace.None), profile);
        new PlacedKeyspace(
            new() { Name = ControlKeys.Keyspace, ReplicationFactor = 1 },
            [
                [],
                .. Enumerable.Range(1, Ranges - 1).Select(at => new[] { (byte)at }),
            ],
            place => [place == Ranges - 1 ? 2 : 1]
        ).CreateIn(cluster);
        var (asking, holder, lost) = (cluster.Names[0], cluster.Names[1], cluster.Names[2]);
        cluster.Kill(lost);
        cluster.Restart(holder);
        cluster.Wait(MemberTable.DeclaredDeadAfter * 3);
        var oneWay = TimeSpan.FromMilliseconds(50);
        cluster.Network.Distance = (from, to) => from == to ? TimeSpan.Zero : oneWay;

        RecoveryPreview? preview = null;
        var began = cluster.World.Elapsed;
        cluster.Begin(cluster[asking], async node =>
            preview = await node.Node.Repairs.Recovery.PreviewAsync(
                new([lost], ControlKeys.Keyspace),
                CancellationToken.None
            )
        );
        Assert.True(cluster.Until(() => preview is not null, SimulatedCluster.EndsWithin));

        Assert.Null(Assert.Single(preview!.Ranges).Source);
        Assert.Multiple(
            () => Assert.Equal(99, new ControlKeys(cluster).Ranges.Count(IsOpen)),
            () => Assert.InRange((cluster.World.Elapsed - began) / (2 * oneWay), 1, 25)
        );
        Assert.Empty(cluster.World.Failures);

        bool IsOpen(RangeDescriptor range) => cluster[holder].Replicas.FindOpen(range.Id) is not null;
    }

    [Fact]
    public void A_range_whose_logs_are_all_damaged_goes_on_from_the_one_that_keeps_most()
    {
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(3));
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        var keys = new ControlKeys(cluster);
        keys.Write(10);
        cluster.Wait(TimeSpan.FromSeconds(1));
        var range = keys.Ranges[0];
        Array.ForEach(cluster.Machines, machine => machine.Checkpoint());
        cluster.Wait(TimeSpan.FromSeconds(1));
        keys.Write(5);
        cluster.Wait(TimeSpan.FromSeconds(12)); // the journal's lap ends, so the logs have these writes
        Array.ForEach(cluster.Machines, machine => machine.Kill());
        var best = range.Replicas[1];
        foreach (var replica in range.Replicas)
        {
            var machine = cluster.MachineOf(replica.Node);
            var directory = Path.Combine(machine.RangesDirectory, $"{range.Id}");
            var last = Path.Combine(directory, LogRecovery.SegmentNames(machine.Disk.ListFiles(directory))[^1]);
            var end = machine.Disk.ReadAll(last).AsSpan().LastIndexOfAnyExcept((byte)0);
            machine.Disk.FlipBit(last, offset: replica == best ? 20 : end, bit: 0); // the header, or the last record
            machine.HadDamage = true;
            machine.Damaged.Add(replica.Id);
            machine.Start();
        }

        cluster.Wait(TimeSpan.FromSeconds(10));
        Assert.Null(cluster.Leading(range.Id));
        RecoveryPreview preview = null!;
        cluster.Insist("a recovery", async node =>
        {
            var request = new RecoveryRequest([], ControlKeys.Keyspace);
            preview = await node.Node.Repairs.Recovery.PreviewAsync(request, CancellationToken.None);
            await node.Node.Repairs.Recovery.RecoverAsync(request, preview.Plan, CancellationToken.None);
        });

        Assert.Empty(cluster.World.Failures);
        Assert.Equal(best, Assert.Single(preview.Ranges).Source?.Replica);
        Assert.Equal(15, keys.Acknowledged.Count);
        Assert.Empty(keys.FindMissing());
    }

    [Fact]
    public void A_preview_finds_damage_that_no_node_has_noticed()
    {
        using var cluster = new SimulatedCluster(new World(1, Trace.None), Profile.WithFixedRanges(3));
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        var keys = new ControlKeys(cluster);
        keys.Write(20);
        cluster.Wait(TimeSpan.FromSeconds(1)); // the leader must leave nobody behind, or it would wake the range
        var range = keys.Ranges[0].Id;
        var sound = keys.Ranges[0].Replicas.First(each => each.Node != cluster.Leading(range));
        var damaged = keys.Ranges[0].Replicas.Except([sound]).ToList();
        foreach (var replica in damaged.OrderBy(each => each.Node != cluster.Leading(range)))
        {
            var node = cluster[replica.Node];
            cluster.Begin(node, _ => node.Replicas.UnloadAsync(range, CancellationToken.None));
            cluster.Wait(TimeSpan.FromMilliseconds(200)); // a message on its way would open the next replica again
            ReplicaDamage.BreakLog(node, range, replica.Id);
        }

        Assert.Equal(ReplicaState.Member, StateOf(sound));
        Assert.All(damaged, replica => Assert.Equal(ReplicaState.Idle, StateOf(replica)));

        RecoveryPreview? preview = null;
        cluster.Begin(cluster[sound.Node], async node =>
            preview = await node.Node.Repairs.Recovery.PreviewAsync(new([], null), CancellationToken.None)
        );
        Assert.True(cluster.Until(() => preview is not null, SimulatedCluster.EndsWithin));

        Assert.Equal(sound, Assert.Single(preview!.Ranges).Source?.Replica);
        Assert.Empty(cluster.World.Failures);

        ReplicaState StateOf(ReplicaDescriptor replica) =>
            cluster[replica.Node].Replicas.Report(range, replica.Id).State;
    }
}
