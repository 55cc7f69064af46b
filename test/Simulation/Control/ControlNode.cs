using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Control;

/// <summary>Drives the control plane of one process, as the grains and loops of a real node do.</summary>
internal sealed class ControlNode : IHandoverHost
{
    private static readonly ControlOptions Options = ControlOptions.Default;
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CatalogInterval = TimeSpan.FromSeconds(1);

    private readonly ControlCluster _cluster;
    private readonly SimulatedNode _node;
    private readonly TimeProvider _time;
    private readonly NodeHealth _health;
    private readonly RangeSupervisors _supervisors;
    private readonly LeaderHandover _handover;
    private ReplicaDescriptor[] _order;
    private Task _turn = Task.CompletedTask;

    public ControlNode(ControlCluster cluster, SimulatedNode node, TimeSpan phase)
    {
        (_cluster, _node, _time, _order, Process) = (cluster, node, node.Clock, cluster.Order, node.Process!);
        _health = new NodeHealth(Name, Options, lostAfter: TimeSpan.MaxValue);
        _supervisors = new RangeSupervisors(Options, _time);
        _handover = new LeaderHandover(this, _supervisors, Options, _time);
        Every(Options.PingInterval, phase, PingAll);
        Every(Options.TickInterval, phase, () => Process.Start(TickAsync));
        Every(CatalogInterval, phase, () => _order = cluster.Order);
    }

    public string Name => _node.Name;

    public SimulatedProcess Process { get; }

    public HealthView Health => _health.View;

    public bool IsDraining { get; private set; }

    public RangeLeader? Leader => Process.IsAlive && _node.LeadersOf(_cluster.Range) is [.., var last] ? last : null;

    private RangeId Range => _cluster.Range.Descriptor.Id;

    public IReadOnlyList<NodePing> Observe(HealthInput input) => _health.Step(input, _time.GetElapsedTime(0));

    /// <summary>A request that finds no leader reaches this node.</summary>
    public void GetRequest() => Process.Start(() => CampaignAsync(ElectionReason.Request, isChosen: false));

    public async Task DrainAsync()
    {
        IsDraining = true;
        var notice = new HealthInput.StopNotice(Name);
        foreach (var other in _cluster.Names.Where(other => other != Name))
            _cluster.Network.Tell(Process, other, notice, () => _cluster[other].Observe(notice));
        if (Leader is { } leader && Transferees.ForDrain(Facts(leader)) is [_, ..] transferees)
            await _handover.DrainAsync(leader, transferees, CancellationToken.None);
    }

    public async Task StepDownAsync(RangeLeader leader, string transferee)
    {
        var turn = await EnterAsync();
        await leader.HandOverAsync(transferee);
        turn.SetResult();
        GetRequest(); // of a client that has not heard of the handover
    }

    public async Task<bool> AskToCampaignAsync(
        RangeId range,
        string node,
        ElectionReason reason,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        await _cluster.Network.CallAsync<object>(
            Process,
            node,
            reason,
            async () => await _cluster[node].CampaignAsync(reason, isChosen: true),
            timeout,
            mayRepeat: false
        )
            is true;

    /// <summary>There is no grain directory. The demand is lost, and the supervisors must do without it.</summary>
    public void DemandLeader(RangeId range, ElectionReason reason) => _node.Trace($"demands a leader: {reason}");

    private RangeFacts Facts(RangeLeader? leader) =>
        new(Name, _order, ReplicaFacts.Of(_node.NewestOf(_cluster.Range), leader, Health), Health)
        {
            IsDraining = IsDraining,
            IsAlwaysLed = true,
        };

    private void Every(TimeSpan pause, TimeSpan phase, Action work) =>
        Process.Start(async () =>
        {
            await Task.Delay(phase, _time);
            while (true)
            {
                work();
                await Task.Delay(pause, _time);
            }
        });

    private void PingAll()
    {
        foreach (var ping in Observe(new HealthInput.PingRound()))
            Process.Start(() => PingAsync(ping));
    }

    private async Task PingAsync(NodePing ping)
    {
        var answer = await _cluster.Network.CallAsync(
            Process,
            ping.Node,
            "ping",
            () => new ValueTask<string>("pong"),
            CallTimeout,
            mayRepeat: false
        );
        Observe(new HealthInput.PingEnded(ping, answer is not null));
    }

    private async Task TickAsync()
    {
        var leader = Leader;
        var effect = _supervisors.Step(Range, new SupervisorInput.Tick(Facts(leader), DueStep.None));
        if (effect is SupervisorEffect.ReadCatalog)
        {
            _order = _cluster.Order;
            effect = _supervisors.Step(Range, new SupervisorInput.CatalogRead(Facts(leader)));
        }

        if (effect is null)
            return;
        _node.Trace($"supervisor: {effect}");
        switch (effect)
        {
            case SupervisorEffect.Campaign campaign:
                await CampaignAsync(campaign.Reason, isChosen: true);
                break;
            case SupervisorEffect.HandOver next:
                _cluster.Handovers.Add((Name, next.Node, _cluster.World.Elapsed));
                await _handover.RunAsync(leader!, next.Node, next.Reason, CancellationToken.None);
                break;
            case SupervisorEffect.StepDown:
                leader!.SkipDrain();
                await leader.DisposeAsync();
                break;
            default:
                _cluster.World.Fail($"{Name} wants {effect}, although there are no regions and no jobs");
                break;
        }
    }

    private async Task<bool> CampaignAsync(ElectionReason reason, bool isChosen)
    {
        if (CampaignGate.Check(Facts(Leader), isChosen, Options) is not null)
            return false;

        var turn = await EnterAsync();
        if (Leader is not { IsStopped: false, HoldsRange: true })
        {
            await _node.StopLeadingAsync(_cluster.Range);
            _cluster.Campaigns.Add((Name, reason));
            var ended = new TaskCompletionSource();
            Process.Start(async () =>
            {
                await _node.LeadAsync(_cluster.Range, elected: ended.SetResult);
                ended.TrySetResult();
            });
            await ended.Task;
        }

        turn.SetResult();
        return Leader is { IsStopped: false };
    }

    /// <summary>Leaderships of a replica begin and end one at a time. Complete the result to let the next in.</summary>
    private async Task<TaskCompletionSource> EnterAsync()
    {
        var (before, turn) = (_turn, new TaskCompletionSource());
        _turn = turn.Task;
        await before;
        return turn;
    }
}
