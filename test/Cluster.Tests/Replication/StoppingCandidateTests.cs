using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace GrainDb.Cluster.Tests.Replication;

public sealed class StoppingCandidateTests
{
    [LongFact]
    public async Task A_node_whose_time_to_stop_is_up_does_not_wait_for_an_election_without_quorum()
    {
        using var directory = new TestDirectory();
        var network = new Network();
        var endless = new ReplicationOptions { CampaignTimeout = Hanging.Limit * 2 };
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            network,
            buriesFast: false,
            (_, services) =>
                services
                    .AddSingleton(endless)
                    .Configure<ClusterMembershipOptions>(options => options.LivenessEnabled = false)
        );
        var node = cluster.Nodes[2];
        var host = node.Services.GetRequiredService<ReplicaHost>();
        await cluster.UntilAsync(() =>
            Task.FromResult(host.Open.Any(slot => slot is { Leader: null, Acceptor.ExpectsLeader: true }))
        );
        network.Isolate(node.Name, cluster.Silos.Keys, CutKind.Reset);
        await cluster.UntilAsync(() =>
            Task.FromResult(
                host.Open.Any(slot =>
                    slot is { Leader: { IsStopped: false, Epoch.Value: 0 }, Acceptor: { } acceptor }
                    && acceptor.LeaseOverFor > TimeSpan.Zero
                )
            )
        );

        cluster.Kill(node);

        await cluster.UntilAsync(() => Task.FromResult(host.Open.All(slot => slot.Leader is null)));
    }
}
