using System.Collections.Concurrent;
using System.Collections.Frozen;
using GrainDb.Engine.Jobs;
using Microsoft.Extensions.Logging;
using Orleans.Serialization;

namespace GrainDb.Grains.Placement.Links;

/// <summary>
/// Keeps a link to every node of the other regions, and takes their links while this node's silo is active. See
/// docs/protocols/regions.md.
/// </summary>
internal sealed class RegionLinks(
    IRegionNetwork network,
    RemoteNodes remote,
    LiveNodes live,
    ArrivedCalls arrived,
    ILocalSiloDetails silo,
    Serializer serializer,
    TimeProvider time,
    ILogger<RegionLinks> logger
) : BackgroundLoop(time, logger)
{
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(100);

    /// <summary>The round of a node that knows no other region.</summary>
    private static readonly TimeSpan IdleRound = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A starting node waits this long for its first connections before it takes a region for unreachable.
    /// </summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Regions that start or stop together miss each other for less than this.</summary>
    private static readonly TimeSpan WorthTelling = TimeSpan.FromSeconds(5);

    /// <summary>An incoming connection ends after so many times the silence that makes a node count as down.</summary>
    private const int SilencesUntilClosed = 20;

    private readonly ConcurrentDictionary<
        string,
        (OutgoingLink Link, CancellationTokenSource Ending, Task Running)
    > _links = new(StringComparer.Ordinal);
    private (IReadOnlySet<string> Regions, TimeSpan For) _unchanged = (FrozenSet<string>.Empty, TimeSpan.Zero);
    private Task? _listening;
    private long? _ticked;
    private TimeSpan _running;
    private IReadOnlySet<string> _told = FrozenSet<string>.Empty;

    /// <summary>Leaders reach their replicas until the node has stopped.</summary>
    public override LoopStage Stage => LoopStage.Storage;

    /// <summary>The link to a node of another region; null for any other node.</summary>
    public OutgoingLink? Find(string node) => _links.TryGetValue(node, out var found) ? found.Link : null;

    protected override TimeSpan Period => _links.IsEmpty ? IdleRound : Round;

    protected override bool BeginsAtOnce => true;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        if (_listening?.Exception is { } failure)
            ReportFailure(failure.GetBaseException());
        if (_listening is null or { IsFaulted: true })
            _listening = ListenAsync(stopping);

        // More than two rounds means that this process stood still, and not the others.
        var now = Time.GetTimestamp();
        var passed = TimeSpan.FromTicks(Math.Min(Time.GetElapsedTime(_ticked ?? now, now).Ticks, 2 * Round.Ticks));
        (_ticked, _running) = (now, _running + passed);
        await FollowNetworkAsync(stopping);
        remote.IsSettled |= network.CanBeCut
            ? _running > StartTimeout || _links.All(link => link.Value.Link.HasTried)
            : remote.All.All(node => node.Value.Silo is not null);
        Tick(passed);
    }

    protected override Task StoppedAsync() =>
        Task.WhenAll(_links.Keys.Select(EndAsync).Append(_listening ?? Task.CompletedTask).ToList());

    private async Task FollowNetworkAsync(CancellationToken stopping)
    {
        var nodes = network.Nodes;
        foreach (var (name, _) in _links.Where(link => nodes.GetValueOrDefault(link.Key) != link.Value.Link.Region))
            await EndAsync(name);
        foreach (var (name, region) in nodes.Where(node => !_links.ContainsKey(node.Key)))
        {
            remote.Set(name, new RemoteNode(region, Silo: null));
            var (link, ending) = (
                new OutgoingLink(name, region, network, remote, serializer, Time, Logger),
                CancellationTokenSource.CreateLinkedTokenSource(stopping)
            );
            _links[name] = (link, ending, Task.Run(() => link.RunAsync(ending.Token), CancellationToken.None));
        }
    }

    private async Task EndAsync(string name)
    {
        if (!_links.TryRemove(name, out var link))
            return;
        await link.Ending.CancelAsync();
        await link.Running;
        link.Ending.Dispose();
        remote.Remove(name);
    }

    /// <summary>
    /// Calls to one silent node go on waiting, because it may only be busy. If its whole region is silent, the link is
    /// cut.
    /// </summary>
    private void Tick(TimeSpan passed)
    {
        foreach (var (_, (link, _, _)) in _links)
            link.Tick(passed);

        var unreachable = live.UnreachableRegions;
        foreach (var (_, (link, _, _)) in _links.Where(link => unreachable.Contains(link.Value.Link.Region)))
            link.GiveCallsUp();
        _unchanged = unreachable.SetEquals(_unchanged.Regions)
            ? (unreachable, _unchanged.For + passed)
            : (unreachable, TimeSpan.Zero);
        if (_unchanged.For < WorthTelling || unreachable.SetEquals(_told))
            return;
        foreach (var region in unreachable.Except(_told, StringComparer.Ordinal))
            LinkLog.Unreachable(Logger, region);
        foreach (var region in _told.Except(unreachable, StringComparer.Ordinal))
            LinkLog.Reachable(Logger, region);
        _told = unreachable;
    }

    /// <summary>
    /// A silo that is not active drops calls. So other regions reach this node exactly as long as its own region counts
    /// it as up.
    /// </summary>
    private async Task ListenAsync(CancellationToken stopping)
    {
        using var timer = new SharedTimer(Round / 2, Time);
        while (!live.IsActive(silo.SiloAddress))
            await timer.WaitForNextTickAsync(stopping);

        using var active = new CancellationTokenSource();
        var ended = active.Token;
        using var listening = network.Listen(stream =>
            new IncomingLink(new LinkConnection(stream, network.Delay, Time), arrived.CallAsync, serializer).RunAsync(
                silo.SiloAddress,
                network.Silence * SilencesUntilClosed,
                ended
            )
        );
        try
        {
            while (live.IsActive(silo.SiloAddress))
            {
                timer.Period = _links.IsEmpty ? IdleRound : Round;
                await timer.WaitForNextTickAsync(stopping);
            }
        }
        finally
        {
            // A connection that outlives its host answers pings and no calls, so the other node would never make a new
            // one.
            await active.CancelAsync();
        }
    }
}
