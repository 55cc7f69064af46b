using System.Buffers.Binary;
using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Ranges;

/// <summary>Beginning and end of the leadership, and changes of its voters.</summary>
internal sealed partial class RangeLeader
{
    private volatile Campaign? _campaign;
    private volatile string _transferee = "";

    /// <summary>The voters; before the leadership, those in the replica's log.</summary>
    public RangeConfiguration Configuration => _leadership.Log?.Configuration ?? _acceptor.Configuration;

    /// <summary>Whether the voters are committed and no change of them is under way.</summary>
    public bool HasSettledVoters => _leadership.Log?.HasSettledVoters ?? false;

    /// <summary>Bytes of records and snapshots that a replica has taken from this leader.</summary>
    public long BytesSentTo(Guid replica) => _leadership.Log?.BytesSentTo(replica) ?? 0;

    /// <summary>Voters that are lost for good and should be replaced.</summary>
    public IReadOnlyList<ReplicaDescriptor> LostVoters => _leadership.Log?.LostVoters ?? [];

    /// <inheritdoc cref="ReplicatedLog.HasQuorumSinceLossOf"/>
    internal bool HasQuorumSinceLossOf(Guid replica) => _leadership.Log?.HasQuorumSinceLossOf(replica) == true;

    /// <summary>The other replicas, with their progress and their last answers.</summary>
    public IReadOnlyList<(
        ReplicaDescriptor Replica,
        Lsn Match,
        Lsn Applied,
        AppendOutcome? Last,
        string? Detail
    )> Peers => _leadership.Log?.Peers ?? [];

    /// <summary>How well the other replicas keep up; empty before the leader was elected.</summary>
    public IReadOnlyList<(ReplicaDescriptor Replica, FollowerProgress Progress)> Followers =>
        _leadership.Log?.Followers ?? [];

    /// <summary>Whether a quorum has recently confirmed this leader.</summary>
    public bool HasLease => _leadership.Log?.HasLease ?? false;

    /// <summary>
    /// How long no quorum has confirmed this leader; zero while one does, and before the leader serves.
    /// </summary>
    public TimeSpan UnconfirmedFor =>
        _leadership is { IsStarting: false, Log: { } log } ? log.UnconfirmedFor : TimeSpan.Zero;

    /// <summary>
    /// Whether the leader has the lease, or is filling a voter without which it has no quorum. Another leader could do
    /// no better then.
    /// </summary>
    public bool HoldsRange => _leadership.Log is { } log && (log.HasLease || log.IsFillingQuorum);

    /// <summary>
    /// Whether the host should end this leadership: it commits nothing, and keeps the followers that hear it from
    /// electing another leader.
    /// </summary>
    public bool ShouldGiveUp => UnconfirmedFor > _acceptor.Options.GiveUpAfter && !HoldsRange;

    /// <summary>Whether a replica is taking a snapshot from this leader, or the log of earlier ones.</summary>
    public bool IsFillingPeer => _leadership.Log?.IsFillingPeer ?? false;

    /// <summary>Whether a voter has everything that this leader has sent.</summary>
    public bool IsCaughtUp(Guid replica) => _leadership.Log?.IsCaughtUp(replica) ?? false;

    /// <inheritdoc cref="ReplicatedLog.KeepsUp"/>
    public bool KeepsUp(Guid replica) => _leadership.Log?.KeepsUp(replica) ?? false;

    /// <summary>Whether another replica has said that its node's memory is full.</summary>
    public bool IsMemoryFull(Guid replica) => _leadership.Log?.Room.IsMemoryFull(replica) ?? false;

    /// <summary>
    /// Returns a voter that has everything, has free disk space and still answers; null if there is none. Of several,
    /// it is the one that answered last: a dead follower of an idle range looks caught up until a call to it times out.
    /// </summary>
    public ReplicaDescriptor? FindCaughtUp() => FindCaughtUp(static _ => true);

    /// <summary>The same among the voters whose ids suit.</summary>
    internal ReplicaDescriptor? FindCaughtUp(Func<Guid, bool> suits) =>
        _leadership.Log is { } log
            ? Configuration
                .Members.Where(member => member.Id != _acceptor.Id && log.IsCaughtUp(member.Id) && suits(member.Id))
                .Where(member => _options.Time.GetElapsedTime(log.HeardAt(member.Id)) < _acceptor.Options.LeaseDuration)
                .MaxBy(member => log.HeardAt(member.Id))
            : null;

    /// <summary>
    /// Becomes the leader: a quorum promises a higher epoch, the most complete log is adopted, and the epoch's first
    /// record is committed together with everything before it. Only then does the leader serve. That takes as long as
    /// a voter that the quorum needs is being filled. <see cref="Tick"/> must be called meanwhile.
    /// </summary>
    /// <returns>Null if the leader serves, otherwise the reason why not.</returns>
    public async Task<Failure?> StartAsync()
    {
        if (!_leadership.IsSystem && _replica.ReserveLoad() is { } noRoom)
        {
            // With this code callers try again: another voter may have room, or this node makes some.
            var unloaded = Failure.NotApplied(ErrorCode.Unavailable, $"range {Range} stays on disk: {noRoom}");
            Stop(unloaded);
            return unloaded;
        }

        var campaign = _campaign = new Campaign(_acceptor, _transport, Candidate, _options.Time);
        _acceptor.SetContender(this);
        try
        {
            var loading = LoadAsync();
            var failure = await campaign.RunAsync();
            await loading;
            failure ??= await OpenEpochAsync(campaign);
            if (failure is not null)
                Stop(failure);
            else if (Configuration.IsJoint)
                // Begun by a predecessor.
                _ = ChangeMembershipAsync(Configuration.Voters, _acceptor.Options.CampaignTimeout);
            return failure;
        }
        catch (Exception exception)
        {
            if (OutOfMemory.IsCause(exception))
                _replica.DropState();
            var refusal = ToRefusal(exception);
            Stop(refusal);
            // The leader may already serve, and others would have to wait for its lease.
            _leadership.Log?.End(exception);
            return refusal;
        }
    }

    /// <summary>Ends an attempt to become the leader. A leader that already serves continues.</summary>
    public void AbortStart()
    {
        _campaign?.Stop();
        if (_leadership.IsStarting)
            _leadership.Log?.End(new DeposedException("the attempt was cancelled"));
    }

    /// <summary>
    /// Changes the voters by joint consensus. New voters must exist, be empty, and have new ids. If this leader is not
    /// among the new voters, it stops afterwards.
    /// </summary>
    /// <param name="voters">The new voters.</param>
    /// <param name="timeout">
    /// How long new voters may pause while they catch up, and how long each step may take to commit.
    /// </param>
    /// <returns>Null once the change is committed. If the outcome is unknown, it may still happen.</returns>
    public Task<Failure?> ChangeMembershipAsync(ReplicaDescriptor[] voters, TimeSpan timeout) =>
        ChangeMembershipAsync(voters, timeout, CancellationToken.None);

    /// <inheritdoc cref="ChangeMembershipAsync(ReplicaDescriptor[], TimeSpan)"/>
    /// <param name="voters">The new voters.</param>
    /// <param name="timeout">
    /// How long new voters may pause while they catch up, and how long each step may take to commit.
    /// </param>
    /// <param name="catchingUp">
    /// Cancelled when the new voters are not wanted any more: unless they have caught up, the change is given up.
    /// </param>
    public async Task<Failure?> ChangeMembershipAsync(
        ReplicaDescriptor[] voters,
        TimeSpan timeout,
        CancellationToken catchingUp
    )
    {
        ReplicatedLog? log;
        lock (_replica.Gate)
        {
            log = _leadership.Log;
            if (log is null)
                return _leadership.Refusal;
            if (_leadership.CheckVoterChange() is { } unfinished)
                return unfinished;
        }

        var failure = await log.ChangeMembershipAsync(voters, timeout, Propose, catchingUp);
        if (failure is null && !log.Configuration.Contains(_acceptor.Id))
            await DisposeAsync();
        return failure;

        Lsn? Propose(RangeConfiguration configuration)
        {
            lock (_replica.Gate)
            {
                if (_leadership.CheckVoterChange() is not null)
                    return null;
                var (now, payload) = (_replica.Clock.Now(), ConfigurationCodec.Encode(configuration));
                return _proposals
                    .Propose(
                        RangeRecordType.Configuration,
                        now,
                        payload,
                        null,
                        ProposalQueue.Done,
                        configuration: configuration
                    )
                    ?.Lsn;
            }
        }
    }

    /// <summary>
    /// Stops like <see cref="DisposeAsync"/>, and tells the replicas which node will be asked to lead next.
    /// </summary>
    /// <param name="transferee">The node of a voter; empty for none.</param>
    public ValueTask HandOverAsync(string transferee)
    {
        _transferee = transferee;
        return DisposeAsync();
    }

    /// <summary>
    /// No quorum will answer any more. So a stop does not wait for accepted requests, and they get an unknown outcome.
    /// </summary>
    public void SkipDrain()
    {
        Debug.Assert(!_replica.Gate.IsHeldByCurrentThread);
        _drainSkipped.TrySetResult();
    }

    /// <summary>
    /// Stops: refuses new requests, waits until all accepted ones are answered, and releases the lease, so that another
    /// leader can begin at once.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        Task drained;
        lock (_replica.Gate)
        {
            _leadership.Stop(
                _leadership.Refusal ?? Failure.NotApplied(ErrorCode.RangeMoved, $"range {Range} is changing its leader")
            );
            drained = _proposals.WhenCommitted();
        }

        Changes.WakeAll();
        _unfinished.WakeAll();
        _campaign?.Stop();
        if (_leadership.Log is { } log)
        {
            // Without a quorum this wait would never end. The remaining requests then get an unknown outcome.
            await Task.WhenAny(
                drained,
                _drainSkipped.Task,
                log.WaitUntilAsync(() => false, _acceptor.Options.DrainTimeout)
            );
            log.End(new DeposedException("it stopped") { HasSuccessor = false });
        }

        _acceptor.ClearContender(this);
        _ended.TrySetResult();
    }

    /// <inheritdoc/>
    void ReplicaAcceptor.IContender.Fence()
    {
        _campaign?.Stop();
        _leadership.Log?.Fence();
    }

    /// <summary>Ends the leadership, because this node's replica follows another leader.</summary>
    void ReplicaAcceptor.IContender.OnDeposed(Epoch by)
    {
        _campaign?.Stop();
        _leadership.Log?.End(new DeposedException($"the replica follows epoch {by}"));
    }

    /// <summary>Loads the state while the campaign asks the other replicas.</summary>
    private Task LoadAsync()
    {
        if (_replica.IsLoaded)
            return Task.CompletedTask;
        var loaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _options.Schedule(() =>
        {
            try
            {
                _acceptor.Load();
                loaded.SetResult();
            }
            catch (Exception exception)
            {
                loaded.SetException(exception);
            }
        });
        return loaded.Task;
    }

    private async Task<Failure?> OpenEpochAsync(Campaign campaign)
    {
        Proposal start;
        ReplicatedLog log;
        lock (_replica.Gate)
        {
            if (IsStopped)
                return _leadership.Refusal;
            log = new ReplicatedLog(
                _acceptor,
                _transport,
                campaign.Epoch,
                Candidate,
                _options.Schedule,
                _options.Time,
                this
            );
            log.SetReaders(NamedReaders);
            if (Descriptor.Growth is { } growth && !MergingFaults.GrowBelowSeal)
                _replica.Clock.Restore(growth.SealedAt); // other ranges have let its lowest keys be read up to then
            var now = _replica.Clock.Now();
            Debug.Assert(
                now > campaign.LowWater || ReplicationFaults.NoLowWater,
                "a leader begins above all that earlier ones wrote or let be read"
            );
            _leadership.Open(log, now);
            var header = new byte[RangeRecordType.LeaderStartHeaderBytes];
            BinaryPrimitives.WriteUInt64LittleEndian(header, campaign.LowWater.Value);
            byte[] payload = [.. header, .. ConfigurationCodec.Encode(log.Configuration)];
            if (
                _proposals.Propose(RangeRecordType.LeaderStart, now, payload, null, ProposalQueue.Done)
                is not { } proposal
            )
                return _proposals.RefusalReason();
            start = proposal;
        }

        do
        {
            await Task.WhenAny(start.Task, log.WaitUntilAsync(() => false, _acceptor.Options.CampaignTimeout));
        } while (!start.Task.IsCompleted && log.IsFillingQuorum);

        if (!start.Task.IsCompleted)
            log.End(new DeposedException("no quorum took its first record"));
        var started = await start.Task;
        if (started.Failure is { } failure)
        {
            // It may have leases, and keeps the log from being truncated.
            log.End(new DeposedException("its first record was refused"));

            // No client knows this record, so its outcome does not matter. Requests to this leader certainly have no
            // effect.
            lock (_replica.Gate)
                return failure.Outcome == Outcome.Unknown ? _leadership.Refusal : failure;
        }

        Failure? refusal;
        lock (_replica.Gate)
            refusal = _leadership.Serve();
        if (refusal is not null)
        {
            log.End(new DeposedException(refusal.Detail)); // it has a lease, for which the next leader would wait
            return refusal;
        }

        _unfinished.RecoverAll();
        return null;
    }

    private void Stop(Failure reason)
    {
        _acceptor.ClearContender(this);
        lock (_replica.Gate)
            _leadership.Stop(reason);
        Changes.WakeAll();
        _ended.TrySetResult();
    }

    /// <summary>
    /// Releases the lease, because the leader gives no more answers. Replicas ignore this if they have promised another
    /// epoch.
    /// </summary>
    private void ReleaseLease()
    {
        if (_leadership.Log is not { } log)
            return;
        var lowWater = _replica.Clock.Last;
        // This node's replica last, because its disk may hang.
        foreach (var member in log.Configuration.Members.Union(Readers).OrderBy(member => member.Id == _acceptor.Id))
        {
            var notice = new ReleaseNotice(member.Id, log.Epoch, lowWater) { Heir = _transferee };
            if (member.Id == _acceptor.Id)
                _acceptor.TryRelease(notice);
            else
                _transport.Release(member, notice);
        }
    }
}
