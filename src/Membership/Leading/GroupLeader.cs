using System.Security.Cryptography;
using System.Text.Json;
using GrainDb.Engine.Membership;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;
using GrainDb.Membership.Files;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;
using GrainDb.Membership.Wire;
using Microsoft.Extensions.Logging;

namespace GrainDb.Membership.Leading;

/// <summary>
/// One leadership of the membership group. It answers for the table, for tokens and for certificates. Requests run one
/// at a time, and each begins with a linearizable read of the <see cref="ClusterRecord"/>. A null answer means that a
/// majority did not confirm it; a change may still have happened.
/// </summary>
internal sealed class GroupLeader(
    ValueLeader value,
    string node,
    ClusterDirectory directory,
    AddressBook addresses,
    TimeSpan deadAfter,
    TimeProvider time,
    ILogger logger
) : IDisposable
{
    /// <summary>
    /// How long the answer to a heartbeat waits for a change of the table. So this is also the period of heartbeats.
    /// </summary>
    private static readonly TimeSpan Hold = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a read keeps the table free for the write that follows it.</summary>
    private static readonly TimeSpan WriteReservation = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan OperationTimeout = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _lock = new(1, 1);
    private readonly Lock _gate = new(); // guards the members' liveness and the two fields after it
    private readonly MemberLiveness _liveness = new() { DeadAfter = deadAfter };
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private (string Silo, long Since)? _writer;
    private volatile ClusterRecord? _record;
    private volatile Func<string, NodeState?> _stateOf = _ => null;
    private volatile IReadOnlyList<CatalogNode> _nodes = [];
    private Timestamp _version;
    private long _ticked = time.GetTimestamp();
    private Task _declaringDead = Task.CompletedTask;
    private Task _changingVoters = Task.CompletedTask;
    private Task _notingRemovals = Task.CompletedTask;

    public ValueLeader Value => value;

    /// <summary>The removed nodes that all ports refuse; null until this leader has read the record.</summary>
    public Removal[]? ShutOut =>
        _record is { } record ? [.. (record.Removals ?? []).Where(removal => removal.IsShutOut)] : null;

    /// <summary>
    /// Advances the liveness timers, declares silent silos dead, and changes the voters. Waits for none of it.
    /// </summary>
    /// <param name="stateOf">A node's state in the database; null if this node does not know it.</param>
    public void Tick(Func<string, NodeState?> stateOf)
    {
        var passed = time.GetElapsedTime(_ticked);
        (_ticked, _stateOf) = (time.GetTimestamp(), stateOf);
        if (!value.IsConfirmed)
            return;
        lock (_gate)
            _liveness.Advance(passed < Hold ? passed : Hold); // more means that this process stood still
        if (_declaringDead.IsCompleted)
            _declaringDead = LoggedAsync(DeclareSilentDeadAsync());
        if (_changingVoters.IsCompleted && _record is not null)
            _changingVoters = LoggedAsync(ChangeVotersAsync(stateOf));
    }

    /// <summary>Stores what has changed about removed nodes. Does not wait for that.</summary>
    /// <param name="nodes">The nodes in the catalog; none if this node does not have it.</param>
    public void NoteRemovals(IReadOnlyList<CatalogNode> nodes)
    {
        _nodes = nodes;
        if (
            value.IsConfirmed
            && _notingRemovals.IsCompleted
            && _record is { } known
            && !RemovalsOf(known).SequenceEqual(known.Removals ?? [])
        )
            _notingRemovals = LoggedAsync(StoreRemovalsAsync());
    }

    /// <summary>
    /// Notes a heartbeat, and returns the table's version as soon as the sender does not know it. Null if this leader
    /// is not confirmed.
    /// </summary>
    public async Task<int?> HearAsync(Heartbeat heartbeat)
    {
        Task changed;
        lock (_gate)
        {
            _liveness.Hear(heartbeat);
            changed = _changed.Task;
        }

        if (heartbeat.KnownVersion is { } known && known == _record?.Table.Version)
            await changed.WaitAsync(Hold, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return value.IsConfirmed ? _record?.Table.Version : null;
    }

    public async Task<TableAnswer?> ReadTableAsync(TableRead read)
    {
        while (read.WantsTurn && !TryReserveWrite(read.Silo, out var changed))
            await changed.WaitAsync(WriteReservation, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await DecideAsync<TableAnswer>(record =>
            (
                new TableAnswer(
                    record.Table,
                    record
                        .Table.Silos.Where(row => row.Status != SiloStatus.Dead)
                        .ToDictionary(row => row.Silo, row => _liveness.SilenceOf(row.Silo), StringComparer.Ordinal)
                ),
                null
            )
        );
    }

    public Task<Verdict?> WriteRowAsync(RowWrite write) =>
        DecideAsync(record =>
            _liveness.Write(record.Table, write) is { } table
                ? (Verdict.Done, record with { Table = table })
                : (new Verdict(VerdictKind.Refused), null)
        );

    public Task<Verdict?> EnterAsync(Entrance entrance, CertificateHolder shown) =>
        DecideAsync<Verdict>(record =>
        {
            if (RemovalRules.FindObjectionToSilo(RemovalsOf(record), Votes, entrance.Sender, shown) is { } objection)
                return (objection, null);
            var (verdict, table) = _liveness.Enter(record.Table, entrance, time.GetUtcNow().UtcDateTime);
            return (verdict, table is null ? null : record with { Table = table });
        });

    /// <summary>
    /// Returns the valid tokens after the change. A token is not added while there are
    /// <see cref="JoinTokenLimits.MaxTokens"/>.
    /// </summary>
    public Task<JoinTokenInfo[]?> ChangeTokensAsync(TokenChange change) =>
        DecideAsync(record =>
        {
            var tokens = record
                .Tokens.Where(token => token.Info.ExpiresAt > time.GetUtcNow() && token.Info.Id != change.Remove)
                .ToList();
            if (
                change.Add is { } added
                && tokens.Count < JoinTokenLimits.MaxTokens
                && !tokens.Exists(token => token.Info.Id == added.Info.Id)
            )
                tokens.Add(added);
            return (
                tokens.Select(token => token.Info).ToArray(),
                tokens.SequenceEqual(record.Tokens) ? null : record with { Tokens = tokens }
            );
        });

    /// <summary>Admits a node with a token, or renews the certificate that a node has shown.</summary>
    /// <param name="shown">The caller, which only passes the order on if that has a token.</param>
    public async Task<CertificateAnswer?> CertifyAsync(CertificateOrder order, CertificateHolder shown)
    {
        if (order.Token is not null && _record is { } known && value.IsConfirmed && !IsValid(known, order.Token))
            return new CertificateAnswer(Verdict.BadToken); // anybody can send this, so it must not take the lock
        if (
            await DecideAsync<Verdict>(record =>
                (order.Token is null ? Renew(record, order, shown) : Admit(record, order), null)
            )
            is not { } verdict
        )
            return null;
        if (verdict.Kind != VerdictKind.Done)
            return new CertificateAnswer(verdict);
        try
        {
            var certificate = _record!.Authority.Issue(
                order.Sender.Node,
                order.PublicKey,
                order.Hosts,
                time.GetUtcNow(),
                order.Sender.Incarnation ?? (order.Token is null ? shown.Incarnation : null)
            );
            if (order.Token is { } token)
                MembershipLog.Admitted(logger, order.Sender.Node, JoinToken.Parse(token)!.Id);
            return new CertificateAnswer(
                verdict,
                certificate,
                _record.Founder,
                addresses.Entries,
                _record.Region,
                _record.FirstRegion
            );
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            return new CertificateAnswer(
                new Verdict(
                    VerdictKind.Refused,
                    $"no certificate can be made for this key and these host names: {exception.WithCauses()}"
                )
            );
        }
    }

    /// <summary>Tells a newcomer whether it founds the group of its region.</summary>
    public Task<ClaimAnswer?> DecideClaimAsync(RegionClaim claim) =>
        DecideAsync(record => RegionRules.Decide(record, claim, addresses.Entries));

    /// <summary>
    /// Requests under way may still use the semaphore. It needs no disposal while nobody asks for its wait handle.
    /// </summary>
    public void Dispose()
    {
        lock (_gate)
            _changed.TrySetResult();
    }

    private Verdict Renew(ClusterRecord record, CertificateOrder order, CertificateHolder shown) =>
        shown.Node != order.Sender.Node
            ? new Verdict(VerdictKind.Refused, $"the certificate of node {shown.Node} renews no other name")
            : RemovalRules.FindObjection(RemovalsOf(record), order.Sender, shown) ?? Verdict.Done;

    /// <summary>
    /// A new name goes into the address book at once, so that the next newcomer cannot take it for another region.
    /// </summary>
    private Verdict Admit(ClusterRecord record, CertificateOrder order)
    {
        if (!IsValid(record, order.Token!))
            return Verdict.BadToken;
        var sender = order.Sender;
        if (!NodeAddressing.IsName(sender.Node))
            return new Verdict(VerdictKind.Refused, "the node's name is invalid");
        if (RemovalRules.FindObjection(RemovalsOf(record), sender, shown: null) is { } removed)
            return removed;
        var known = Array.Find(addresses.Entries, entry => entry.Node == sender.Node);
        if (
            (RegionRules.FindObjection(record, sender, known, _stateOf(sender.Node)) ?? _liveness.FindRival(sender)) is
            { } objection
        )
            return objection;
        if (known is null && record.Region is not null)
            addresses.Merge([
                new NodeAddress(
                    sender.Node,
                    sender.Address,
                    time.GetUtcNow().ToUnixTimeMilliseconds(),
                    sender.Region ?? record.Region
                ),
            ]);
        return Verdict.Done;
    }

    private bool IsValid(ClusterRecord record, string text) =>
        JoinToken.Parse(text) is { } token
        && record.Tokens.Any(stored => token.Matches(stored) && stored.Info.ExpiresAt > time.GetUtcNow());

    private bool TryReserveWrite(string silo, out Task changed)
    {
        lock (_gate)
        {
            changed = _changed.Task;
            if (
                _writer is var (other, since)
                && other != silo
                && time.GetElapsedTime(since) < WriteReservation
                && !value.IsOver
            )
                return false;
            _writer = (silo, time.GetTimestamp());
            return true;
        }
    }

    private async Task DeclareSilentDeadAsync()
    {
        lock (_gate)
        {
            if (_record is { } known && _liveness.DeclareSilentDead(known.Table, default) is null)
                return;
        }

        var declaredDead = await DecideAsync(record =>
            _liveness.DeclareSilentDead(record.Table, time.GetUtcNow().UtcDateTime) is { } table
                ? (
                    table.Silos.Where(row => record.Table.Find(row.Silo)!.Status != row.Status).ToList(),
                    record with
                    {
                        Table = table,
                    }
                )
                : ([], null)
        );
        foreach (var row in declaredDead ?? [])
            MembershipLog.DeclaredDead(logger, row.SiloName, row.Silo);
    }

    private bool Votes(string name) => value.Voters.Members.Any(voter => voter.Node == name);

    private List<Removal> RemovalsOf(ClusterRecord record) =>
        RemovalRules.Next(
            record.Removals ?? [],
            _nodes,
            Votes,
            name =>
                record.Table.Silos.Any(row => row.SiloName == name && row.Status != SiloStatus.Dead)
                || Array.Exists(addresses.Entries, entry => entry.Node == name && addresses.IsRemote(entry.Region)),
            time.GetUtcNow()
        );

    private async Task StoreRemovalsAsync()
    {
        var before = ShutOut!.Select(removal => removal.Incarnation).ToHashSet();
        var stored = await DecideAsync<List<Removal>>(record =>
        {
            var removals = RemovalsOf(record);
            return (removals, record with { Removals = removals });
        });
        foreach (var removal in (stored ?? []).Where(each => each.IsShutOut && !before.Contains(each.Incarnation)))
            MembershipLog.ShutOut(logger, removal.Node);
    }

    private async Task ChangeVotersAsync(Func<string, NodeState?> stateOf)
    {
        var voters = value.Voters;
        ReplicaDescriptor[]? wanted;
        lock (_gate)
            wanted = voters.IsJoint
                ? voters.Voters
                : GroupVoters.Choose(voters.Voters, node, _liveness.Nodes(voters.Voters, stateOf));
        if (wanted is null)
            return;
        var names = string.Join(", ", wanted.Select(voter => voter.Node));
        if (await value.ChangeVotersAsync(wanted) is { } failure)
            MembershipLog.LeaderFailed(logger, $"the voters cannot be changed to {names}: {failure.Detail}");
        else
            MembershipLog.Voters(logger, names);
    }

    private async Task LoggedAsync(Task work)
    {
        try
        {
            await work;
        }
        catch (Exception exception)
        {
            MembershipLog.LeaderFailed(logger, exception.WithCauses());
        }
    }

    /// <param name="decide">
    /// Runs under the gate. Returns the answer, and the record to store before it is given; null for none.
    /// </param>
    private async Task<T?> DecideAsync<T>(Func<ClusterRecord, (T Answer, ClusterRecord? Next)> decide)
        where T : class
    {
        if (!await _lock.WaitAsync(OperationTimeout))
            return null;
        try
        {
            if (await ReadAsync() is not { } record)
                return null;
            (T Answer, ClusterRecord? Next) decision;
            lock (_gate)
                decision = decide(record);
            return decision.Next is null || await TryStoreAsync(decision.Next) ? decision.Answer : null;
        }
        finally
        {
            _lock.Release();
        }
    }

    /// <summary>
    /// The first leader stores the first value. Its file is deleted before anybody can join, so no second group can
    /// begin with it later.
    /// </summary>
    private async Task<ClusterRecord?> ReadAsync()
    {
        var read = await value.ReadAsync();
        if (read.Failure is not null)
            return null;
        if (!read.Found)
        {
            if (directory.Founding is { } founding)
                await value.WriteAsync(
                    JsonSerializer.SerializeToUtf8Bytes(founding.Record, FileJson.Default.ClusterRecord),
                    Timestamp.Zero
                );
            return null;
        }

        if (_record is null)
            directory.Founding = null;
        if (read.Version != _version)
        {
            var record = JsonSerializer.Deserialize(read.Value.Span, FileJson.Default.ClusterRecord)!;
            Publish(
                record.Format == ClusterRecord.CurrentFormat
                    ? record
                    : throw new InvalidDataException(
                        $"a newer version wrote format {record.Format}; upgrade this node"
                    ),
                read.Version
            );
        }

        return _record;
    }

    private async Task<bool> TryStoreAsync(ClusterRecord record)
    {
        var written = await value.WriteAsync(
            JsonSerializer.SerializeToUtf8Bytes(record, FileJson.Default.ClusterRecord),
            _version
        );
        if (written.Failure is null)
            Publish(record, written.Version);
        return written.Failure is null;
    }

    private void Publish(ClusterRecord record, Timestamp version)
    {
        lock (_gate)
        {
            (_record, _version, _writer) = (record, version, null);
            _changed.TrySetResult();
            _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }
}
