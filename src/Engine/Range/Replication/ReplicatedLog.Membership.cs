using System.Diagnostics;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Changing who votes, by joint consensus: newcomers learn until they are within one batch; then a joint configuration,
/// in force when appended, under which everything needs two majorities; when that is committed, the new one. Source:
/// Raft (Ongaro, 2014), section 4.3, and its use in etcd.
/// </summary>
internal sealed partial class ReplicatedLog
{
    private readonly HashSet<Guid> _learners = [];
    private bool _changing;

    /// <summary>The configuration in force.</summary>
    public RangeConfiguration Configuration
    {
        get
        {
            lock (_gate)
                return _configuration;
        }
    }

    /// <summary>
    /// Whether the voters are committed and no change is under way: who is not among them is not needed any more.
    /// </summary>
    public bool HasSettledVoters
    {
        get
        {
            lock (_gate)
                return _ended is null
                    && !_changing
                    && !_configuration.IsJoint
                    && _commit >= _start
                    && IsConfigurationCommitted();
        }
    }

    /// <summary>Bytes of records and snapshots that a replica has taken from this leader.</summary>
    public long BytesSentTo(Guid replica)
    {
        lock (_gate)
            return _peers.GetValueOrDefault(replica)?.SentBytes ?? 0;
    }

    /// <summary>Voters that are lost for good.</summary>
    public IReadOnlyList<ReplicaDescriptor> LostVoters
    {
        get
        {
            lock (_gate)
                return
                [
                    .. _configuration.Members.Where(member => _peers.GetValueOrDefault(member.Id) is { IsLost: true }),
                ];
        }
    }

    /// <summary>
    /// Whether a quorum has acknowledged requests that left after a voter said that it is lost. Older answers prove
    /// nothing, because one event may have taken several disks.
    /// </summary>
    public bool HasQuorumSinceLossOf(Guid replica)
    {
        lock (_gate)
            return _peers.GetValueOrDefault(replica)?.LostAfter is { } asked && IsConfirmed(asked, without: replica);
    }

    /// <summary>What is known of the other replicas, for reports.</summary>
    public IReadOnlyList<(ReplicaDescriptor Replica, Lsn Match, Lsn Applied, AppendOutcome? Last, string? Detail)> Peers
    {
        get
        {
            lock (_gate)
                return
                [
                    .. _peers.Values.Select(peer =>
                        (peer.Replica, peer.Match, peer.Applied, peer.LastOutcome, peer.Detail)
                    ),
                ];
        }
    }

    /// <summary>How well the other replicas keep up.</summary>
    public IReadOnlyList<(ReplicaDescriptor Replica, FollowerProgress Progress)> Followers
    {
        get
        {
            var oldest = After(-_options.BehindAfter);
            lock (_gate)
                return [.. _peers.Values.Select(peer => (peer.Replica, peer.Lag.Judge(peer.Match < Needed, oldest)))];
        }
    }

    /// <summary>When a replica last answered, as a timestamp of the time provider; zero for never.</summary>
    internal long HeardAt(Guid replica)
    {
        lock (_gate)
            return _peers.GetValueOrDefault(replica)?.HeardAt ?? 0;
    }

    /// <summary>Whether a replica has or is getting everything, and its disk has room.</summary>
    public bool IsCaughtUp(Guid replica)
    {
        lock (_gate)
            return _peers.GetValueOrDefault(replica) is { } peer
                && peer.Reach >= _sealed
                && peer is { LastOutcome: AppendOutcome.Accepted, Detail: null };
    }

    /// <summary>Whether a replica lacks at most the newest batch, and its disk has room.</summary>
    public bool KeepsUp(Guid replica)
    {
        lock (_gate)
            return IsWithinOneBatch(replica) && _peers[replica].Detail is null;
    }

    /// <summary>
    /// Changes the voters. One change at a time. A failed change may still happen: the next leader finishes a joint
    /// configuration that is in the log.
    /// </summary>
    /// <param name="voters">The voters to be; new ones must exist by now, under ids that were never used.</param>
    /// <param name="timeout">
    /// How long newcomers may pause while they catch up, and each step may take to be committed.
    /// </param>
    /// <param name="enqueue">Enqueues a configuration record.</param>
    /// <param name="catchingUp">
    /// Nobody wants the newcomers any more. What is proposed by then happens all the same.
    /// </param>
    /// <returns>Null when the new configuration is committed.</returns>
    public async Task<Failure?> ChangeMembershipAsync(
        ReplicaDescriptor[] voters,
        TimeSpan timeout,
        Func<RangeConfiguration, Lsn?> enqueue,
        CancellationToken catchingUp
    )
    {
        RangeConfiguration old;
        lock (_gate)
        {
            if (_ended is not null || _commit < _start)
                return Failure.NotApplied(ErrorCode.Unavailable, "the leader does not serve");
            if (_changing)
                return Failure.NotApplied(ErrorCode.Unavailable, "another change of the voters is under way");
            old = _configuration;
            if (!old.IsJoint && !IsConfigurationCommitted())
                return Failure.NotApplied(ErrorCode.Unavailable, "the voters before are not committed yet");
            if (!old.IsJoint && old.Voters.ToHashSet().SetEquals(voters))
                return null;
            _changing = true;
            if (!old.IsJoint)
                _learners.UnionWith(voters.Select(voter => voter.Id));
            AddPeers(voters);
        }

        try
        {
            if (!old.IsJoint)
            {
                if (!await HaveCaughtUpAsync([.. voters.Except(old.Voters)], timeout, catchingUp))
                    return Failure.NotApplied(ErrorCode.Unavailable, "the new replicas do not catch up");

                // Voters may have lost their disks during the copy. A joint configuration that cannot commit would
                // need more replicas back than the old one.
                if (!ReplicationFaults.TrustOldAnswers && !await ConfirmAsync())
                    return Failure.NotApplied(ErrorCode.Unavailable, "no quorum of the present voters responds");
                if (await ProposeAsync(new RangeConfiguration(voters, old.Voters), timeout, enqueue) is { } failure)
                    return failure;
            }

            // Only a committed joint configuration keeps the old voters from electing a replica that knows neither.
            if (!await WaitUntilAsync(IsConfigurationCommitted, timeout))
                return Failure.Unknown(ErrorCode.OutcomeUnknown, "the joint configuration is not committed yet");
            var final = old.IsJoint ? old.Voters : voters;
            if (await ProposeAsync(new RangeConfiguration(final, []), timeout, enqueue) is { } unfinished)
                return Failure.Unknown(
                    ErrorCode.OutcomeUnknown,
                    $"the joint configuration is in force, and will be left: {unfinished.Detail}"
                );
            return final.ToHashSet().SetEquals(voters)
                ? null
                : Failure.NotApplied(ErrorCode.Unavailable, "the change that a predecessor began was finished first");
        }
        finally
        {
            lock (_gate)
            {
                _changing = false;
                _learners.Clear();
                SetPeers();
            }
        }
    }

    /// <summary>Waits as long as the newcomers make progress: the total depends on the size of the state.</summary>
    private async Task<bool> HaveCaughtUpAsync(
        ReplicaDescriptor[] newcomers,
        TimeSpan timeout,
        CancellationToken catchingUp
    )
    {
        UInt128 progress;
        do
        {
            lock (_gate)
                progress = Progressed();
            var isOver = await WaitUntilAsync(() => IsInVain() || HaveCaughtUp(), timeout);
            lock (_gate)
            {
                if (isOver)
                    return !IsInVain();
                if (_ended is not null || IsInVain() || progress == Progressed())
                    return false;
            }
        } while (true);

        // A newcomer is lost if its files are damaged, or if an earlier leader has created another one in its place.
        bool IsInVain() =>
            catchingUp.IsCancellationRequested
            || Array.Exists(newcomers, newcomer => _peers.GetValueOrDefault(newcomer.Id) is { IsLost: true });

        bool HaveCaughtUp() =>
            Array.TrueForAll(newcomers, newcomer =>
                MatchOf(newcomer.Id) >= _sealed.Value || IsWithinOneBatch(newcomer.Id)
            );

        UInt128 Progressed() =>
            newcomers.Aggregate(UInt128.Zero, (sum, newcomer) =>
                _peers.GetValueOrDefault(newcomer.Id) is { } peer
                    ? sum + peer.Match.Value + (ulong)peer.SnapshotBlocks
                    : sum
            );
    }

    private async Task<Failure?> ProposeAsync(
        RangeConfiguration configuration,
        TimeSpan timeout,
        Func<RangeConfiguration, Lsn?> enqueue
    )
    {
        if (enqueue(configuration) is not { } lsn)
            return Failure.NotApplied(ErrorCode.Unavailable, "the leader takes no records");
        if (!await WaitUntilAsync(() => _observed >= lsn || !Stands(), timeout))
            return Failure.Unknown(ErrorCode.OutcomeUnknown, $"the configuration {configuration} is not committed yet");
        lock (_gate)
            return Stands()
                ? null
                : Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"the configuration {configuration} found no free space on the disk"
                );

        // After a full disk other records get the LSNs of refused ones: a committed LSN does not mean that this record
        // is committed.
        bool Stands() =>
            _ownConfigurations.Exists(own => own.Lsn == lsn && ReferenceEquals(own.Configuration, configuration));
    }

    private bool IsConfigurationCommitted() => _observed >= _ownConfigurations[^1].Lsn;

    private bool IsWithinOneBatch(Guid replica) =>
        _peers.GetValueOrDefault(replica) is { LastOutcome: AppendOutcome.Accepted } peer
        && _window.Count > 0
        && peer.Reach.Next >= _window[_window.Count - 1].First;

    /// <summary>A configuration is in force as soon as it is in the log.</summary>
    private void UseConfiguration(Lsn lsn, RangeConfiguration configuration)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        _ownConfigurations.Add((lsn, configuration));
        _configuration = configuration;
        SetPeers();
    }

    /// <summary>Records from an LSN on were refused: the earlier configuration is in force again.</summary>
    private void TakeBackConfigurations(Lsn from)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        if (_ownConfigurations.RemoveAll(own => own.Lsn >= from) == 0)
            return;
        _configuration = _ownConfigurations[^1].Configuration;
        SetPeers();
    }

    /// <summary>Peers are all other members, the newcomers, and the readers.</summary>
    private void SetPeers()
    {
        AddPeers(_configuration.Members);
        AddPeers(_readers);
        foreach (
            var gone in _peers
                .Keys.Where(id => !_configuration.Contains(id) && !_learners.Contains(id) && !IsReader(id))
                .ToList()
        )
            _peers.Remove(gone);
        RenewLease();
    }

    private void AddPeers(IEnumerable<ReplicaDescriptor> replicas)
    {
        foreach (var replica in replicas)
        {
            if (replica.Id != _acceptor.Id && !_peers.ContainsKey(replica.Id))
                _peers.Add(replica.Id, new Peer(replica, _sealed.Next, _time.GetTimestamp()));
        }
    }
}
