using GrainDb.Engine.Control;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Control;

/// <summary>
/// The control plane from one seed: some scenarios, each with the property that it checks. After each the cluster is
/// healed, and its first node must lead again. The checks of replication run all the time.
/// </summary>
internal sealed class ControlRun
{
    private const int Scenarios = 4;

    private static readonly TimeSpan ServesWithin = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DeclaredDeadAfter = TimeSpan.FromSeconds(4.5);
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(60);

    /// <summary>More than the longest back-off of a handover.</summary>
    private static readonly TimeSpan BalancedWithin = TimeSpan.FromSeconds(130);

    private readonly World _world;
    private readonly Random _random;
    private readonly ControlCluster _cluster;

    private ControlRun(int seed, Trace trace)
    {
        _world = new World(seed, trace);
        _random = _world.NewRandom("scenarios");
        _cluster = new ControlCluster(_world, nodes: _random.Next(3) == 0 ? 5 : 3);
    }

    private string First => _cluster.Order[0].Node;

    /// <summary>Returns the first broken property; null if all hold.</summary>
    public static string? One(int seed, Trace trace) => new ControlRun(seed, trace).Run();

    private string? Run()
    {
        Action[] scenarios = [Kill, Pause, Cut, Deafen, Drain, Reorder, LoseElections, SetClockWrong, BreakAnything];
        Serves("the start");
        Balance();
        for (var count = 0; count < Scenarios && _world.Failures.Count == 0; count++)
        {
            var scenario = scenarios[_random.Next(scenarios.Length)];
            _world.Trace.Write(_world, null, $"scenario {scenario.Method.Name}");
            scenario();
            Balance();
        }

        _cluster.Wait(QuietTime);
        Expect(_cluster.Campaigns is [], "a healed, balanced cluster holds an election");
        return _world.Failures.FirstOrDefault();
    }

    private void Kill() => Lose("a kill", _cluster.Kill);

    private void Cut() => Lose("a cut", node => CutLinks(node, bothWays: true));

    /// <summary>The followers still hear such a leader, so it must step down by itself.</summary>
    private void Deafen() => Lose("a cut of all links to a node", node => CutLinks(node, bothWays: false));

    private void Lose(string fault, Action<string> harm)
    {
        var node = AnyNode();
        harm(node);
        _world.Schedule(DeclaredDeadAfter, owner: null, () => _cluster.DeclareDead(node));
        Serves(fault);
        _cluster.Wait(DeclaredDeadAfter);
        _cluster.Restart(node);
    }

    private void Pause()
    {
        var node = _cluster[AnyNode()];
        node.Process.Pause(DeclaredDeadAfter * _random.NextDouble());
        Serves("a pause");
        Expect(!_world.RunUntil(() => node.Health.IsAnySuspected, ServesWithin), "a paused node suspects another");
    }

    private void Drain()
    {
        var node = _cluster[AnyNode()];
        node.Process.Start(node.DrainAsync);
        _cluster.Wait(TimeSpan.FromMilliseconds(300));
        Expect(_cluster.Leading is { } leading && leading != node.Name, "a drain leaves no other leader");
        node.GetRequest();
        _cluster.Wait(TimeSpan.FromSeconds(2));
        Expect(_cluster.Campaigns.TrueForAll(each => each.Node != node.Name), "a node campaigns while it drains");
        Expect(_cluster.Handovers is [], "a leader hands over during a drain");
        _cluster.Restart(node.Name);
    }

    private void Reorder()
    {
        var places = _random.Next(1, _cluster.Order.Length);
        _cluster.Order = [.. _cluster.Order[places..], .. _cluster.Order[..places]];
        _world.RunUntil(() => _cluster.Handovers.Count > 0, BalancedWithin);
        _cluster.Wait(ServesWithin);
        Expect(
            _cluster.Campaigns.TrueForAll(each => each.Reason != ElectionReason.Request),
            "the old leader campaigns against its transferee"
        );
        Expect(_cluster.Handovers.Count == 1, "a new order takes more or less than one handover");
        Expect(_cluster.Leading == First, "after a handover the named node does not lead");
    }

    /// <summary>The best node takes records, but its requests for votes are lost.</summary>
    private void LoseElections()
    {
        var loser = First;
        _cluster.Network.Drops = message => message.From == loser && message.Content is PromiseRequest;
        _cluster.Restart(loser);
        for (var second = 0; second < 30; second++)
        {
            Serves("a handover to a node that cannot win");
            _cluster.Wait(TimeSpan.FromSeconds(1));
        }

        foreach (var ofLeader in _cluster.Handovers.Where(each => each.To == loser).GroupBy(each => each.From))
        {
            var times = ofLeader.Select(each => each.At).ToList();
            for (var failed = 1; failed < times.Count; failed++)
            {
                var least = ControlOptions.Default.TransferPauses.After(failed) * (1 - Profile.MaxDrift);
                Expect(times[failed] - times[failed - 1] >= least, "a leader hands over twice in one back-off");
            }
        }
    }

    private void SetClockWrong()
    {
        _cluster.SetWrongClocks(First);
        Expect(
            _world.RunUntil(() => _cluster.Leading == _cluster.Order[1].Node, BalancedWithin),
            "a node with a wrong clock keeps its range"
        );
        _cluster.SetWrongClocks();
    }

    /// <summary>Faults that overlap, also of a majority. Nothing is promised before they end.</summary>
    private void BreakAnything()
    {
        _cluster.Network.Faults = new LinkFaults
        {
            LossShare = 0.05,
            RepeatShare = 0.02,
            LateShare = 0.02,
        };
        Action<string>[] faults =
        [
            _cluster.Restart,
            node => CutLinks(node, bothWays: _random.Next(2) == 0),
            node => _cluster[node].Process.Pause(TimeSpan.FromSeconds(2 * _random.NextDouble())),
            node => _cluster[node].GetRequest(),
            _ => _cluster.Network.Heal(),
        ];
        for (var count = 0; count < 10; count++)
        {
            faults[_random.Next(faults.Length)](AnyNode());
            _cluster.Commits(TimeSpan.FromMilliseconds(200));
            _cluster.Wait(TimeSpan.FromSeconds(2 * _random.NextDouble()));
        }

        _cluster.Wait(TimeSpan.FromSeconds(2)); // the last pause
    }

    private void Balance()
    {
        _cluster.Network.Heal();
        (_cluster.Network.Faults, _cluster.Network.Drops) = (LinkFaults.Good, null);
        Serves("healing");
        _cluster.Wait(ServesWithin); // what has begun before the healing ends
        Expect(_world.RunUntil(() => _cluster.Leading == First, BalancedWithin), "the first node does not lead again");
        _cluster.Wait(TimeSpan.FromSeconds(1 + _random.NextDouble()));
        _cluster.Campaigns.Clear();
        _cluster.Handovers.Clear();
    }

    private void CutLinks(string node, bool bothWays)
    {
        foreach (var other in _cluster.Names.Where(other => other != node))
        {
            _cluster.Network.Cut(other, node);
            if (bothWays)
                _cluster.Network.Cut(node, other);
        }
    }

    /// <summary>Mostly the leader.</summary>
    private string AnyNode() =>
        _random.Next(2) == 0 && _cluster.Leading is { } leading
            ? leading
            : _cluster.Names[_random.Next(_cluster.Names.Length)];

    private void Serves(string after) =>
        Expect(_cluster.Commits(ServesWithin), $"the range does not serve within 5 s after {after}");

    private void Expect(bool holds, string otherwise)
    {
        if (!holds && _world.Failures.Count == 0)
            _world.Fail(otherwise);
    }
}
