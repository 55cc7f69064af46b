using System.Net;
using System.Runtime.CompilerServices;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ring;
using GrainDb.Membership.Files;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;
using GrainDb.Membership.Wire;
using Microsoft.Extensions.Logging;

namespace GrainDb.Membership;

/// <summary>
/// This process as a member of a cluster with its own membership: its certificate, its cluster port, its replica of the
/// group's value, and its link to the group's leader. It starts before the silo, and outlives silos that are declared
/// dead. See docs/protocols/membership.md.
/// </summary>
internal sealed class GroupMember : IAsyncDisposable
{
    private const int MaxJoinsAtOnce = 2;

    private static readonly TimeSpan TickInterval = ReplicationOptions.Default.HeartbeatInterval;
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan JoinRound = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _ending = new();
    private readonly MemberOptions _options;
    private readonly IDisposable[] _locks;
    private readonly AddressBook _addresses;
    private readonly ClusterClient _client;
    private readonly ClusterClient _seedClient;
    private readonly GroupTransport _transport;
    private readonly ClusterPort _port;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly StrongBox<int> _joins = new(),
        _farJoins = new();
    private volatile NodeCertificate _certificate;
    private Task _running = Task.CompletedTask;

    private GroupMember(
        MemberOptions options,
        Sender self,
        ClusterDirectory directory,
        IDisposable[] locks,
        NodeCertificate certificate,
        TimeProvider time,
        ILoggerFactory logging
    )
    {
        (_options, _locks, _certificate, _time, _logger) = (
            options,
            locks,
            certificate,
            time,
            logging.CreateLogger<GroupMember>()
        );
        Directory = directory;
        Self = self with { Region = Directory.Origin?.Region };
        Trust = new ClusterTrust(
            Directory.Authority
                ?? throw new StartRefusedException($"{Directory.Path} lacks ca.pem; copy it from another node")
        );
        _addresses = new AddressBook(
            new NodeAddress(
                self.Node,
                self.Address,
                time.GetUtcNow().ToUnixTimeMilliseconds(),
                Self.Region,
                options.BoundAddress
            ),
            Directory.Addresses ?? []
        );
        _client = ClusterClient.Of(Trust, () => _certificate, _addresses);
        _seedClient = ClusterClient.Of(Trust, () => _certificate);
        _transport = new GroupTransport(_client, _addresses);
        _port = new ClusterPort(Trust, () => _certificate, ShutOut, logging);
        Replica = new GroupReplica(self.Node, Directory, _addresses, _transport, options.DeadAfter, time, _logger)
        {
            Ends = new(() => ReplicaManifest.IsRaisedIn(Directory.Files, options.NodeDirectory)),
        };
        Link = new LeaderLink(NewHeartbeat, options.Join, _addresses, ShutOut, _client, _seedClient, time, _logger);
        Regions = new OtherRegions(
            NewHeartbeat,
            options.Join,
            _addresses,
            _client,
            (to, token) => ClusterClient.OpenLinkAsync(Trust, () => _certificate, to, token),
            time
        );
    }

    public Sender Self { get; }

    public ClusterDirectory Directory { get; }

    public ClusterTrust Trust { get; }

    public NodeCertificate Certificate => _certificate;

    public GroupReplica Replica { get; }

    public LeaderLink Link { get; }

    public OtherRegions Regions { get; }

    public ShutOutNodes ShutOut { get; } = new();

    /// <summary>The silo for which heartbeats vouch; null while none runs.</summary>
    public string? Silo { get; set; }

    /// <summary>
    /// A node's state in the database, as the newest silo of this process last saw it; null if that does not know the
    /// node.
    /// </summary>
    public Func<string, NodeState?> StateOf { get; set; } = _ => null;

    /// <summary>The rows of all nodes, likewise; none before a silo has seen them.</summary>
    public Func<IReadOnlyList<CatalogNode>> Nodes { get; set; } = () => [];

    /// <summary>
    /// Whether a node is known to be no part of the database: it was removed, or has only got a certificate.
    /// </summary>
    public Func<string, bool> IsStranger { get; set; } = _ => false;

    /// <summary>Cancelled when the process is asked to stop.</summary>
    public CancellationToken Stopping { get; private init; }

    /// <summary>
    /// Gets a certificate if the node has none, and opens the cluster port. Does not wait for the group's leader.
    /// </summary>
    /// <exception cref="StartRefusedException">The node cannot join.</exception>
    public static async Task<GroupMember> StartAsync(
        MemberOptions options,
        DirectoryOwnership ownership,
        TimeProvider time,
        ILoggerFactory logging,
        CancellationToken stopping
    )
    {
        var directory = new ClusterDirectory(options.ClusterDirectory, ownership);
        if (
            !PathStatus.IsDirectory(directory.Path)
            && !Founding.IsPrepared(options.DataDirectory)
            && (options.Join.Count == 0 || options.TokenFile is null)
        )
            throw new StartRefusedException(Enrolment.RefusalReason(options, null));
        SecretFile.CreateDirectory(options.DataDirectory);
        List<IDisposable> locks = [ownership.Acquire()];
        GroupMember? member = null;
        try
        {
            directory.Create();

            // A process of the last release has only this lock while it waits for a majority.
            locks.Add(DirectoryLock.Acquire(directory.Files, directory.Path));
            var isNew = !directory.Files.FileExists(Path.Combine(options.NodeDirectory, NodeIdentity.FileName));
            var self = new Sender(
                options.Name,
                Guid.NewGuid(),
                options.Host.WithPort(
                    options.ClusterPort == 0 ? FreePorts.Take(options.Host.Address, 1)[0] : options.ClusterPort
                ),
                Incarnation: isNew
                    ? Guid.NewGuid()
                    : NodeIdentity.FindIncarnation(directory.Files, options.NodeDirectory, options.Name)
            );
            var certificate = await new Enrolment(
                options,
                self,
                directory,
                time,
                logging.CreateLogger<GroupMember>()
            ).RunAsync(stopping);

            // Only now, because a directory with this file founds no cluster. After a crash just before it, the next
            // start draws another incarnation, and renews the certificate for that.
            if (isNew)
                new NodeIdentity(self.Node, self.Incarnation!.Value, null).Save(directory.Files, options.NodeDirectory);

            member = new GroupMember(options, self, directory, [.. locks], certificate, time, logging)
            {
                Stopping = stopping,
            };
            await member.StartAsync();
            return member;
        }
        catch (Exception exception)
        {
            if (member is not null)
                await member.DisposeAsync();
            locks.ForEach(held => held.Dispose());
            if (exception is IOException)
                directory.ThrowIfLost(); // a late mount explains the failure better
            throw;
        }
    }

    /// <summary>Waits until the group has a leader, and the certificate names this node's hosts.</summary>
    /// <exception cref="StartRefusedException">The node was removed.</exception>
    public async Task JoinAsync()
    {
        while (await Link.AskAsync(Calls.ReadTable, new TableRead("", WantsTurn: false), JoinRound, Stopping) is null)
        {
            Stopping.ThrowIfCancellationRequested();
            ThrowIfShutOut();
            Directory.ThrowIfLost();
        }

        await RenewAsync(Stopping);
    }

    /// <exception cref="StartRefusedException">The other nodes refuse this one, because it was removed.</exception>
    public void ThrowIfShutOut()
    {
        if (Link.IsShutOut)
            throw new StartRefusedException(RemovalRules.Explain(Self.Node));
    }

    /// <summary>A node that was just removed first lets another one take its vote. It may be the only voter.</summary>
    public async ValueTask DisposeAsync()
    {
        var budget = new TimeBudget(_time, LeaderTimeout / 2);
        while (StateOf(Self.Node) == NodeState.Removed && Replica.Leader is not null)
        {
            if (!await budget.TryPauseAsync(TickInterval / 4))
                break;
        }

        await _ending.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Replica.DisposeAsync();
        await _transport.Released;
        await _port.DisposeAsync();
        _client.Dispose();
        _seedClient.Dispose();
        Array.ForEach(_locks, held => held.Dispose());
        _ending.Dispose();
    }

    private async Task StartAsync()
    {
        await RefuseCopyAsync();
        await Replica.TickAsync(isLeaderKnown: false, StateOf);
        var authority = Directory.Authority;
        _port.MapOpen(Calls.Authority, _ => Task.FromResult(authority));
        _port.MapOpen(Calls.Join, ForwardJoinAsync);
        _port.Map(Calls.Heartbeat, AnswerAsync);
        _port.Map(Calls.Admit, order => PassOnAsync(Calls.Certify, order with { Token = order.Token ?? "" }));
        _port.Map(Calls.Claim, claim => PassOnAsync(Calls.Found, claim));
        _port.MapLinks(() => Regions.Listener);
        _port.Map(Calls.Promise, request => Task.FromResult(Replica.Value?.Promise(request)));
        _port.Map(Calls.Append, request => Task.FromResult(Replica.Value?.Append(request)));
        _port.Map(Calls.Fetch, request => Task.FromResult(Replica.Value?.Fetch(request)));
        _port.Map(Calls.Snapshot, chunk => Task.FromResult(Replica.Value?.ReceiveSnapshot(chunk)));
        _port.Map(Calls.Release, notice => Task.FromResult(Replica.Value?.Release(notice)));
        MapLeader(Calls.ReadTable, (leader, read) => leader.ReadTableAsync(read));
        MapLeader(Calls.WriteRow, (leader, write) => leader.WriteRowAsync(write));
        _port.MapWithCaller(Calls.Enter, (entrance, shown) =>
            Replica.Leader?.EnterAsync(entrance, shown) ?? Task.FromResult<Verdict?>(null)
        );
        _port.MapWithCaller(Calls.Certify, (order, shown) =>
            Replica.Leader?.CertifyAsync(order, shown) ?? Task.FromResult<CertificateAnswer?>(null)
        );
        MapLeader(Calls.Found, (leader, claim) => leader.DecideClaimAsync(claim));
        MapLeader<TokenChange, JoinTokenInfo[]>(Calls.Tokens, (leader, change) => leader.ChangeTokensAsync(change));
        await _port.StartAsync(new IPEndPoint(_options.Host.Address, new Uri($"https://{Self.Address}").Port));
        Regions.Tick(IsStranger, _ending.Token); // the silo must know the other regions from its start
        _running = Task.WhenAll(
            Task.Run(() => Link.RunAsync(_ending.Token)),
            Task.Run(TickAsync),
            Task.Run(KeepRenewingAsync)
        );
    }

    private void MapLeader<TRequest, TAnswer>(
        Call<TRequest, TAnswer> call,
        Func<GroupLeader, TRequest, Task<TAnswer?>> answer
    )
        where TAnswer : class =>
        _port.Map(call, request =>
            Replica.Leader is { } leader ? answer(leader, request) : Task.FromResult<TAnswer?>(null)
        );

    /// <summary>A node without a leader says so at once, and the caller asks another node.</summary>
    private Task<TAnswer?> PassOnAsync<TRequest, TAnswer>(Call<TRequest, TAnswer> call, TRequest request)
        where TAnswer : class => Link.AskAsync(call, request, TimeSpan.Zero, CancellationToken.None);

    /// <summary>
    /// A copy of a running node's directory has that node's replica id, and would vote a second time. The original is
    /// where the copy last saw itself.
    /// </summary>
    private async Task RefuseCopyAsync()
    {
        if (
            Array.Find(Directory.Addresses ?? [], entry => entry.Node == Self.Node) is not { } before
            || before.Address == Self.Address
        )
            return;
        if (
            (
                await _client.TryAsync(
                    before.Address,
                    Calls.Heartbeat,
                    NewHeartbeat() with
                    {
                        Addresses = null,
                    },
                    Stopping
                )
            )
                .Answer
                ?.Sender
                is { } other
            && other.Node == Self.Node
        )
            throw new StartRefusedException(MemberLiveness.NameInUse(other).Reason);
    }

    /// <summary>
    /// Anybody can ask to join, so only a few requests at a time go on to the leader. A newcomer that gets no answer
    /// asks again.
    /// </summary>
    private async Task<CertificateAnswer?> ForwardJoinAsync(CertificateOrder order)
    {
        order = order with { Token = order.Token ?? "" };
        var answer = await WithinAsync(_joins, () =>
            Link.AskAsync(Calls.Certify, order, LeaderTimeout, CancellationToken.None)
        );

        // A region that does not answer must not hold up those who have a token of this one.
        return answer?.Verdict == Verdict.BadToken
            ? await WithinAsync(_farJoins, async () => await Regions.AdmitAsync(order))
            : answer;

        static async Task<CertificateAnswer?> WithinAsync(StrongBox<int> running, Func<Task<CertificateAnswer?>> ask)
        {
            try
            {
                return Interlocked.Increment(ref running.Value) > MaxJoinsAtOnce ? null : await ask();
            }
            finally
            {
                Interlocked.Decrement(ref running.Value);
            }
        }
    }

    private Heartbeat NewHeartbeat() =>
        new(
            Self,
            Replica.Value?.Replica.Id,
            Silo,
            KnownVersion: null,
            _addresses.Entries,
            _addresses.Digest,
            ShutOutNodes.DigestOf(ShutOut.Entries)
        );

    /// <summary>
    /// A node of another region only exchanges addresses. It gets no vote here, and does not take this node for its
    /// leader.
    /// </summary>
    private async Task<HeartbeatAnswer?> AnswerAsync(Heartbeat heartbeat)
    {
        if (heartbeat.Addresses is { } known)
            _addresses.Merge(known);
        var version =
            Replica.Leader is { } leader && !_addresses.IsRemote(heartbeat.Sender.Region)
                ? await leader.HearAsync(heartbeat)
                : null;
        var shutOut = version is null ? null : Replica.Leader?.ShutOut;
        return new HeartbeatAnswer(
            Self,
            version,
            heartbeat.Digest == _addresses.Digest ? null : _addresses.Entries,
            shutOut is null || ShutOutNodes.DigestOf(shutOut) == heartbeat.ShutOutDigest ? null : shutOut
        );
    }

    private async Task TickAsync()
    {
        NodeAddress[]? saved = null;
        using var timer = new SharedTimer(TickInterval, _time);
        while (await timer.WaitForNextTickAsync(_ending.Token))
        {
            timer.Period = Link.IsLeaderKnown ? TickInterval : TickInterval / 4;
            try
            {
                Regions.Tick(IsStranger, _ending.Token);
                await Replica.TickAsync(Link.IsLeaderKnown, StateOf);
                Replica.Leader?.NoteRemovals(Nodes());
                if (_addresses.Entries is var entries && entries != saved)
                    (Directory.Addresses, saved) = (entries, entries);
            }
            catch (Exception exception)
            {
                MembershipLog.FilesFailed(_logger, exception.WithCauses()); // the node lives on these ticks
            }
        }
    }

    private async Task KeepRenewingAsync()
    {
        while (true)
        {
            await Task.Delay(RenewalInterval, _time, _ending.Token);
            await RenewAsync(_ending.Token);
        }
    }

    /// <summary>Each certificate has a new key. Connections that exist stay.</summary>
    private async Task RenewAsync(CancellationToken cancellationToken)
    {
        if (!_certificate.IsDue(_options.CertificateHosts, Self.Incarnation, _time.GetUtcNow()))
            return;
        using var key = Authority.NewKey();
        var order = new CertificateOrder(
            Self,
            key.ExportSubjectPublicKeyInfo(),
            _options.CertificateHosts,
            Token: null
        );
        var answer = await Link.AskAsync(Calls.Certify, order, LeaderTimeout, cancellationToken);
        try
        {
            if (answer?.Certificate is not { } certificate)
                MembershipLog.NotRenewed(
                    _logger,
                    _certificate.End,
                    answer?.Verdict.Reason ?? "the membership group has no leader"
                );
            else if (NodeCertificate.Of(certificate, key) is var renewed && renewed.End > _time.GetUtcNow())
                MembershipLog.Renewed(_logger, (_certificate = Directory.Certificate = renewed).End);
            else
                MembershipLog.NotRenewed(
                    _logger,
                    _certificate.End,
                    "the new one has ended already; the clock of this node or of the group's leader is wrong"
                );
        }
        catch (Exception exception)
        {
            MembershipLog.NotRenewed(_logger, _certificate.End, exception.WithCauses());
        }
    }
}
