using GrainDb.Engine.Control;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;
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
