using System.Collections.Concurrent;
using System.Net;
using GrainDb.Grains.Placement.Links;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace GrainDb.Testing;

/// <summary>What happens to a connection across a cut.</summary>
internal enum CutKind
{
    /// <summary>Bytes vanish; nobody is told.</summary>
    BlackHole,

    /// <summary>Connections break, and new ones are refused.</summary>
    Reset,
}

/// <summary>
/// Where one silo is on the network, from its start to its death. A silo that starts later under the same name has
/// another one.
/// </summary>
internal sealed class NetworkMember(string name)
{
    public string Name => name;

    public string Region { get; init; } = "";

    /// <summary>Set by <see cref="Network.Kill"/>, and never taken back.</summary>
    public volatile bool IsDead;
}

/// <summary>
/// The network between the silos of an in-process cluster, and the way of each silo to the membership table, which can
/// be cut and healed.
/// <para>
/// Silos talk over connections that either side opened, in both directions. Each silo's outgoing connections go through
/// <see cref="Wrap"/>; there what it writes obeys the cut to the other silo, and what it reads the cut from it. A
/// connection that lost bytes cannot go on, since its framing is gone: it stays mute until <see cref="Heal"/> breaks
/// it, and silos open new ones.
/// </para>
/// </summary>
internal sealed class Network
{
    private readonly ConcurrentDictionary<(string From, string To), CutKind> _cuts = new();
    private readonly ConcurrentDictionary<string, bool> _cutFromTable = new();
    private readonly ConcurrentDictionary<EndPoint, NetworkMember> _members = new();
    private readonly ConcurrentDictionary<GatedConnection, bool> _connections = new();
    private readonly ConcurrentDictionary<(string From, string To), TaskCompletionSource> _losses = new();
    private readonly ConcurrentDictionary<string, NetworkMember> _newest = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<Stream, (NetworkMember From, NetworkMember To)> _links = new();

    /// <summary>
    /// Puts a silo's outgoing connections on this network. The silo's <see cref="NetworkMember"/> is among its
    /// services.
    /// </summary>
    /// <param name="silo">The silo.</param>
    /// <param name="name">Its node.</param>
    /// <param name="region">The Orleans cluster that it belongs to.</param>
    /// <param name="regions">Its way to other regions; null if there are none.</param>
    public void Attach(ISiloBuilder silo, string name, string region, IRegionNetwork? regions)
    {
        var member = _newest[name] = new NetworkMember(name) { Region = region };
        if (regions is not null)
            silo.Services.AddRegionLinks(new CuttableRegions(regions, this, member));
        silo.Configure<SiloConnectionOptions>(options =>
            options.ConfigureSiloOutboundConnection(connection =>
                connection.Use(next => context => Wrap(member, context, next))
            )
        );
        silo.Services.AddSingleton(member);
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services => new Registration(
            this,
            member,
            services.GetRequiredService<ILocalSiloDetails>()
        ));
    }

    /// <summary>From now on nothing of a silo reaches anybody. Those that are connected to it notice.</summary>
    public void Kill(NetworkMember member)
    {
        member.IsDead = true;
        Break(connection => connection.IsOf(member));
        BreakCutLinks();
    }

    /// <summary>Bytes from one silo to another vanish; the other way is open.</summary>
    public void CutOneWay(string from, string to)
    {
        _losses[(from, to)] = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _cuts[(from, to)] = CutKind.BlackHole;
        BreakCutLinks();
    }

    /// <summary>Cuts both ways between two silos.</summary>
    public void Cut(string one, string other, CutKind kind)
    {
        CutOneWay(one, other);
        CutOneWay(other, one);
        if (kind != CutKind.Reset)
            return;
        _cuts[(one, other)] = _cuts[(other, one)] = CutKind.Reset;
        Break(connection => connection.IsBetween(one, other));
    }

    /// <summary>Cuts a silo off from others, both ways.</summary>
    public void Isolate(string name, IEnumerable<string> others, CutKind kind)
    {
        foreach (var other in others.Where(other => other != name))
            Cut(name, other, kind);
    }

    /// <summary>The membership table does not answer this silo.</summary>
    public void CutFromTable(string name) => _cutFromTable[name] = true;

    /// <summary>Whether the membership table answers this silo. A dead one may read it.</summary>
    public bool ReachesTable(NetworkMember member) => member.IsDead || !_cutFromTable.ContainsKey(member.Name);

    /// <summary>
    /// Whether a vote for the death of a silo can only come from a busy machine: the silo lives, and at least half of
    /// the others reach it.
    /// </summary>
    public bool IsFalseSuspicion(NetworkMember voter, SiloAddress silo)
    {
        if (!_members.TryGetValue(silo.Endpoint, out var suspect) || suspect == voter || suspect.IsDead)
            return false;
        var others = _members
            .Values.Where(other => !other.IsDead && other.Name != suspect.Name && other.Region == suspect.Region)
            .DistinctBy(other => other.Name)
            .ToList();
        return others.Count(other => IsCut(suspect, other) || IsCut(other, suspect)) * 2 <= others.Count;
    }

    /// <summary>Completes when the newest cut from one silo to another swallowed its first bytes.</summary>
    public Task WhenLost(string from, string to) => _losses[(from, to)].Task;

    /// <summary>Everything is open again; connections that lost bytes break.</summary>
    public void Heal()
    {
        _cuts.Clear();
        _cutFromTable.Clear();
        Break(connection => connection.HasLost);
    }

    internal bool IsCut(NetworkMember from, NetworkMember to) =>
        from.IsDead || to.IsDead || _cuts.ContainsKey((from.Name, to.Name));

    /// <summary>Whether either way between two nodes is cut.</summary>
    internal bool IsCut(string one, string other) => _cuts.ContainsKey((one, other)) || _cuts.ContainsKey((other, one));

    /// <summary>Returns the silo of a node in another region.</summary>
    /// <exception cref="IOException">It cannot be reached.</exception>
    internal NetworkMember RequireOpen(NetworkMember from, string node) =>
        _newest.TryGetValue(node, out var to) && !IsCut(from, to) && !IsCut(to, from)
            ? to
            : throw new IOException($"{from.Name} does not reach {node}");

    internal void AddLink(NetworkMember from, NetworkMember to, Stream link)
    {
        _links[link] = (from, to);
        BreakCutLinks(); // a cut may have come meanwhile
    }

    internal void NoteLoss(string from, string to)
    {
        if (_losses.TryGetValue((from, to), out var loss))
            loss.TrySetResult();
    }

    private async Task Wrap(NetworkMember opener, ConnectionContext context, ConnectionDelegate next)
    {
        // A silo that is not registered yet is only starting, and nobody cuts it off by name.
        var target =
            context.RemoteEndPoint is { } endpoint && _members.TryGetValue(endpoint, out var member)
                ? member
                : new NetworkMember("");
        var transport = context.Transport;
        var connection = new GatedConnection(this, opener, target, context);
        _connections[connection] = true;
        try
        {
            if (
                opener.IsDead
                || target.IsDead
                || (_cuts.TryGetValue((opener.Name, target.Name), out var kind) && kind == CutKind.Reset)
            )
                throw new ConnectionAbortedException($"{opener.Name} and {target.Name} are cut apart");
            context.Transport = connection;
            await next(context);
        }
        finally
        {
            _connections.TryRemove(connection, out _);
            context.Transport = transport;
        }
    }

    private void BreakCutLinks()
    {
        foreach (var (link, (from, to)) in _links)
        {
            if ((IsCut(from, to) || IsCut(to, from)) && _links.TryRemove(link, out _))
                link.Dispose();
        }
    }

    private void Break(Func<GatedConnection, bool> which)
    {
        foreach (var connection in _connections.Keys.Where(which))
            connection.Break();
    }

    /// <summary>Tells the network where a silo listens, before anybody connects to it.</summary>
    private sealed class Registration(Network network, NetworkMember member, ILocalSiloDetails silo)
        : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle observer) =>
            observer.Subscribe(nameof(Network), ServiceLifecycleStage.First, _ =>
            {
                network._members[silo.SiloAddress.Endpoint] = member;
                return Task.CompletedTask;
            });
    }
}
