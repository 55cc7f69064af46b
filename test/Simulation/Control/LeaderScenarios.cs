using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Keys;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Control;

/// <summary>
/// Who leads one range under faults. After each scenario the first node of its order must lead again.
/// </summary>
internal sealed class LeaderScenarios(SimulatedCluster cluster)
{
    /// <summary>More than the longest back-off of a handover.</summary>
    public static readonly TimeSpan BalancedWithin = TimeSpan.FromSeconds(130);

    private static readonly TimeSpan ServesWithin = TimeSpan.FromSeconds(5);
    private static readonly byte[] Key = [1];

    private RangeDescriptor Range => cluster.Catalog.FindKeyspace(SystemKeyspaces.Leases)!.Ranges[0];

    private string First => Range.Replicas[0].Node;

    private string? Leading => cluster.Leading(Range.Id);

    public Action[] Prepare()
    {
        var factor = cluster.Any([3, cluster.Names.Length]);
        cluster.Create(SystemKeyspaces.LeasesKeyspace(region: null) with { ReplicationFactor = factor });
        if (!cluster.HasFailed)
            Balance();
        return [Kill, Pause, Cut, Deafen, Drain, Reorder, LoseElections, SetClockWrong, StartInCut, BreakAnything];
    }

    private void Kill() => Lose("a kill", cluster.Kill);

    private void Cut() => Lose("a cut", node => cluster.Cut(node));

    /// <summary>The followers still hear such a leader, so it must step down by itself.</summary>
    private void Deafen() => Lose("a cut of all links to a node", node => cluster.Cut(node, bothWays: false));

    private void Lose(string fault, Action<string> harm)
    {
        var node = AnyNode();
        cluster.Lose(node, harm);
        Serves(fault, except: node);
        cluster.Wait(MemberTable.DeclaredDeadAfter);
        cluster.Restart(node);
        Balance();
    }

    /// <summary>The first questions of a starting node get no answer.</summary>
    private void StartInCut()
    {
        var node = AnyNode();
        cluster.Cut(node);
        cluster.Restart(node);
        cluster.WaitUpTo(4);
        Balance();
    }

    private void Pause()
    {
        var node = cluster[AnyNode()];
        node.Process.Pause(MemberTable.DeclaredDeadAfter * cluster.Random.NextDouble());
        Serves("a pause", except: node.Name);
        cluster.Expect(
            !cluster.World.RunUntil(() => node.Health.IsAnySuspected, ServesWithin),
            "a paused node suspects another"
        );
        Balance();
    }

    private void Drain()
    {
        var node = cluster[AnyNode()];
        node.Process.Start(() => node.Node.Control.Drain.RunAsync(CancellationToken.None));
        cluster.Wait(TimeSpan.FromMilliseconds(300));
        cluster.Expect(Leading is { } leading && leading != node.Name, "a drain leaves no other leader");
        node.GetRequest(Range.Id);
        cluster.Wait(TimeSpan.FromSeconds(2));
        cluster.Expect(
            cluster.Campaigns.TrueForAll(each => each.Node != node.Name),
            "a node campaigns while it drains"
        );
        cluster.Expect(
            cluster.Handovers.TrueForAll(each => each.From == node.Name),
            "a leader hands over during a drain"
        );
        cluster.Restart(node.Name);
        Balance();
    }

    private void Reorder()
    {
        var places = cluster.Random.Next(1, Range.Replicas.Length);
        var row = Range with { Replicas = [.. Range.Replicas[places..], .. Range.Replicas[..places]] };
        cluster.Change(_ => [MetaChange.Put(MetaRows.RangeKey(row.Id), row)]);
        cluster.Until(() => cluster.Handovers.Count > 0, BalancedWithin);
        cluster.Wait(ServesWithin);
        cluster.Expect(
            cluster.Campaigns.TrueForAll(each => each.Reason != ElectionReason.Request),
            "the old leader campaigns against its transferee"
        );
        cluster.Expect(cluster.Handovers.Count == 1, "a new order takes more or less than one handover");
        cluster.Expect(Leading == First, "after a handover the named node does not lead");
        Balance();
    }

    /// <summary>The best node takes records, but its requests for votes are lost.</summary>
    private void LoseElections()
    {
        var loser = First;
        cluster.Network.Drops = message => message.From == loser && message.Content is PromiseRequest;
        cluster.Restart(loser);
        for (var second = 0; second < 30; second++)
        {
            Serves("a handover to a node that cannot win", except: loser);
            cluster.Wait(TimeSpan.FromSeconds(1));
        }

        foreach (
            var ofLeader in cluster.Handovers.Where(each => each.To == loser).GroupBy(each => (each.Range, each.From))
        )
        {
            var times = ofLeader.Select(each => each.At).ToList();
            for (var failed = 1; failed < times.Count; failed++)
            {
                var least = ControlOptions.Default.TransferPauses.After(failed) * (1 - cluster.Profile.MaxDrift);
                cluster.Expect(times[failed] - times[failed - 1] >= least, "a leader hands over twice in one back-off");
            }
        }

        Balance();
    }

    private void SetClockWrong()
    {
        cluster.Members.SetWrongClocks(First);
        cluster.Expect(
            cluster.Until(() => Leading == Range.Replicas[1].Node, BalancedWithin),
            "a node with a wrong clock keeps its range"
        );
        cluster.Members.SetWrongClocks();
        Balance();
    }

    /// <summary>Faults that overlap, also of a majority. Nothing is promised before they end.</summary>
    private void BreakAnything()
    {
        cluster.Network.Faults = new LinkFaults
        {
            LossShare = 0.05,
            RepeatShare = 0.02,
            LateShare = 0.02,
        };
        Action<string>[] faults =
        [
            cluster.Restart,
            node => cluster.Cut(node, bothWays: cluster.Random.Next(2) == 0),
            node => cluster[node].Process.Pause(TimeSpan.FromSeconds(2 * cluster.Random.NextDouble())),
            node => cluster[node].GetRequest(Range.Id),
            _ => cluster.Network.Heal(),
        ];
        for (var count = 0; count < 10; count++)
        {
            cluster.Any(faults)(AnyNode());
            Commits(TimeSpan.FromMilliseconds(200), except: null);
            cluster.WaitUpTo(2);
        }

        cluster.Wait(TimeSpan.FromSeconds(2)); // the last pause
        Balance();
    }

    private void Balance()
    {
        cluster.HealNetwork();
        cluster.Expect(
            cluster.Until(() => cluster.Running.All(node => node.Catalog.Current is not null), ServesWithin),
            "the catalog does not serve within 5 s after healing"
        );
        Serves("healing", except: null);
        cluster.Wait(ServesWithin); // what has begun before the healing ends
        cluster.Expect(
            cluster.Until(
                () => cluster.Catalog.Ranges.All(range => cluster.Leading(range.Id) == range.Replicas[0].Node),
                BalancedWithin
            ),
            "the first node does not lead again"
        );
        cluster.Wait(TimeSpan.FromSeconds(1 + cluster.Random.NextDouble()));
        cluster.Campaigns.Clear();
        cluster.Handovers.Clear();
    }

    /// <summary>Mostly the leader.</summary>
    private string AnyNode() =>
        cluster.Random.Next(2) == 0 && Leading is { } leading ? leading : cluster.Any(cluster.Names);

    private void Serves(string after, string? except) =>
        cluster.Expect(Commits(ServesWithin, except), $"the range does not serve within 5 s after {after}");

    /// <summary>Writes as the store of leases does. Clients may not write its keyspace.</summary>
    private ValueTask<WriteResult> RouteWriteAsync(NodeProcess node, TimeSpan timeout) =>
        node.Node.Control.Router.WriteAsync(
            new(node.Node.Control.View.NewWriteId(), HasKey: false),
            (view, sent) =>
                view.FindRange(Range.Id) is { } known
                    ? node
                        .Node.Control.Router.Leader(known.Id)
                        .WriteAsync(
                            new([ControlKeys.Put(Key)], known.Generation)
                            {
                                Id = sent.Id,
                                IsRepetition = sent.IsRepetition,
                            }
                        )
                    : new(WriteResult.Failed(KeyRoute.NoKeyspace(Range.Keyspace))),
            new(node.Time, timeout),
            CancellationToken.None
        );

    /// <summary>
    /// One request through any node. Or writes at each leader, which leaves all elections to the supervisors.
    /// </summary>
    private bool Commits(TimeSpan within, string? except)
    {
        var (isCommitted, isRouted) = (false, cluster.Random.Next(2) == 0);
        if (isRouted)
            cluster.Begin(cluster.Any(cluster.Running.Where(node => node.Name != except)), async node =>
                isCommitted = (await RouteWriteAsync(node, within)).Failure is null
            );
        return cluster.Until(
            () =>
            {
                foreach (var node in isRouted || isCommitted ? [] : cluster.Running)
                    cluster.Begin(node, WriteAtLeaderAsync);
                return isCommitted;
            },
            within
        );

        async Task WriteAtLeaderAsync(NodeProcess node)
        {
            if (
                node.Replicas.FindLeader(Range.Id) is { } leader
                && (await leader.WriteAsync(new([ControlKeys.Put(Key)], Range.Generation))).Failure is null
            )
                isCommitted = true;
        }
    }
}
