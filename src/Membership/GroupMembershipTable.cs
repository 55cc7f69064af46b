using GrainDb.Membership.Starting;
using GrainDb.Membership.Table;
using GrainDb.Membership.Wire;

namespace GrainDb.Membership;

/// <summary>
/// Orleans' membership table, kept by the membership group. This is one silo's client of the group's leader, whose
/// <c>MemberLiveness</c> has the rules. A refusal is <c>false</c> and never an exception, because Orleans keeps a vote
/// that threw and casts it later.
/// </summary>
/// <param name="member">The process. In a user's silo it exists only from the host's start on.</param>
/// <param name="onDead">Must end the start if the silo is declared dead before it has started.</param>
/// <param name="membership">
/// Orleans' view, which this table refreshes when the leader tells of a change. Late, because it depends on this table.
/// </param>
internal sealed class GroupMembershipTable(
    Func<GroupMember> member,
    ILocalSiloDetails self,
    Action onDead,
    Func<IClusterMembershipService> membership,
    TimeProvider time
) : IMembershipTable, ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly string _silo = self.SiloAddress.ToParsableString();
    private readonly CancellationTokenSource _disposed = new();
    private volatile TableAnswer? _last;
    private volatile bool _isAlone;
    private volatile bool _hasEntered;

    private GroupMember Member => member();

    /// <summary>
    /// Long enough for an election of the group. A silo that stops has no time for one that cannot succeed.
    /// </summary>
    private TimeSpan CallTimeout =>
        Member.Stopping.IsCancellationRequested ? TimeSpan.FromSeconds(2) : TimeSpan.FromSeconds(3);

    /// <summary>The silo gets its row just before Orleans first reads the table.</summary>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(GroupMembershipTable), ServiceLifecycleStage.RuntimeGrainServices - 1, EnterAsync);

    /// <summary>The group's first leader has made the table.</summary>
    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    /// <summary>Waits until the leader gives this silo its row.</summary>
    /// <exception cref="StartRefusedException">
    /// Another running process has the node's name, or the node was removed.
    /// </exception>
    public async Task EnterAsync(CancellationToken cancellationToken)
    {
        var entrance = new Entrance(Member.Self, MembershipEntryMapping.NewRow(self, time).ToRow());
        var name = new NameWait(time);
        (Member.Silo, _hasEntered) = (_silo, true);
        while (
            await Member.Link.AskAsync(Calls.Enter, entrance, CallTimeout, cancellationToken) is var verdict
            && (verdict is null || !name.IsDone(verdict))
        )
        {
            Member.ThrowIfShutOut();
            if (verdict?.Kind == VerdictKind.Dead)
                onDead();
            await Task.Delay(Pause, time, cancellationToken);
        }

        Member.Link.Heard = Refresh;
    }

    /// <summary>
    /// The last nodes of a cluster that is shut down find no majority. Such a silo ends on what it last read, and its
    /// own row is not written. A later leader declares it dead. No other silo hears of those versions, because silos do
    /// not gossip.
    /// </summary>
    public async Task<MembershipTableData> ReadAll()
    {
        var isStopping = Member.Stopping.IsCancellationRequested;
        if (
            !_isAlone
            && await Member.Link.AskAsync(
                Calls.ReadTable,
                new TableRead(_silo, WantsTurn: isStopping),
                CallTimeout,
                _disposed.Token
            )
                is { } answer
        )
            _last = answer;
        else
            _isAlone = isStopping && _last is not null ? true : throw NoLeader();
        var (table, silences) = _last!;
        var now = time.GetUtcNow().UtcDateTime;
        return new MembershipTableData(
            [
                .. table.Silos.Select(row =>
                    (
                        silences.TryGetValue(row.Silo, out var silence)
                            ? row with
                            {
                                IAmAliveTime = now - silence,
                            }
                            : row
                    ).ToEntry()
                ),
            ],
            table.ToTableVersion()
        );
    }

    public async Task<MembershipTableData> ReadRow(SiloAddress key)
    {
        var all = await ReadAll();
        return all.TryGet(key) is { } row
            ? new MembershipTableData(row, all.Version)
            : new MembershipTableData(all.Version);
    }

    /// <summary>A silo has its row from the start. One that misses it was declared dead long ago.</summary>
    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => Task.FromResult(false);

    public async Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        var write = new RowWrite(_silo, entry.ToRow(), etag, tableVersion.VersionEtag);
        if (!_isAlone && await Member.Link.AskAsync(Calls.WriteRow, write, CallTimeout, _disposed.Token) is { } verdict)
            return verdict.Kind == VerdictKind.Done;
        if (write.Row.Silo != write.By)
            return false; // a vote that nobody took. The silo votes again if its probes go on failing
        if (!Member.Stopping.IsCancellationRequested || _last is not { } last)
            throw NoLeader();
        (_isAlone, _last) = (true, last with { Table = last.Table.Next(tableVersion.Version, [write.Row]) });
        return true;
    }

    /// <summary>The node's heartbeats to the group's leader take its place.</summary>
    public Task UpdateIAmAlive(MembershipEntry entry) => Task.CompletedTask;

    /// <summary>The leader drops old dead rows by itself.</summary>
    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => Task.CompletedTask;

    /// <summary>Only tools and tests of Orleans call this.</summary>
    public Task DeleteMembershipTableEntries(string clusterId) =>
        Task.FromException(new InvalidOperationException("the cluster's own membership table cannot be deleted"));

    public void Dispose()
    {
        _disposed.Cancel();
        if (_hasEntered && Member.Silo == _silo)
            Member.Silo = null;
    }

    private static TimeoutException NoLeader() => new("the leader of the membership group does not respond");

    private void Refresh(int version)
    {
        if (_last is { } last && last.Table.Version < version && !_isAlone && !_disposed.IsCancellationRequested)
            Task.Run(async () => await membership().Refresh(new MembershipVersion(version), _disposed.Token)).Ignore();
    }
}
