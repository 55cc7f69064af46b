using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Placement;

/// <summary>Drives this node's <see cref="NodeHealth"/>: it sends the pings, and publishes the view.</summary>
internal sealed partial class HealthMonitor(
    NodeOptions node,
    LiveNodes live,
    ControlOptions options,
    IGrainFactory grains,
    TimeProvider time,
    ILogger<HealthMonitor> logger
) : BackgroundLoop(time, logger)
{
    private readonly Lock _gate = new();
    private readonly NodeHealth _machine = new(node.Name, options, () => node.DeadNodeTimeout);
    private volatile Published? _published;

    /// <summary>Never older than the membership in <see cref="LiveNodes"/>.</summary>
    public HealthView View
    {
        get
        {
            if (!ReferenceEquals(_published?.Membership, live.Membership))
                Step(input: null);
            return _published!.View;
        }
    }

    /// <summary>Each round has its whole pause. Ticks of a timer can follow each other at once after a stall.</summary>
    protected override TimeSpan Period => Continuous;

    public void Observe(HealthInput input) => Step(input);

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        foreach (var ping in Step(new HealthInput.PingRound()))
            PingAsync(ping).Ignore();
        if (View.IsAnySuspected)
            await Interlocked.Exchange(ref _alarm, new()).CancelAsync();
        await Task.Delay(options.PingInterval, Time, stopping);
    }

    /// <summary>Gives the machine the current membership, and then the input if there is one.</summary>
    private IReadOnlyList<NodePing> Step(HealthInput? input)
    {
        lock (_gate)
        {
            var (membership, now) = (live.Membership, Time.GetElapsedTime(0));
            if (!ReferenceEquals(_published?.Membership, membership))
                _machine.Step(membership, now);
            var pings = input is null ? [] : _machine.Step(input, now);
            _published = new Published(membership, _machine.View);
            return pings;
        }
    }

    private async Task PingAsync(NodePing ping)
    {
        var isAnswered = false;
        try
        {
            await grains.GetGrain<INodeGrain>(ping.Node).GetMetaKnowledgeAsync();
            isAnswered = true;
        }
        finally
        {
            Step(new HealthInput.PingEnded(ping, isAnswered));
        }
    }

    private sealed record Published(HealthInput.Membership Membership, HealthView View);
}
