using System.Diagnostics;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The right of one leader to answer: its log, its lease, and why it refuses requests. All parts of the leader use it.
/// <para>
/// States: starting (refuses) → serving (<see cref="Serve"/>) → stopped (<see cref="Stop"/>, refuses for good).
/// Starting may also end in stopped.
/// </para>
/// The replica's gate guards the members that say so. The others may be called on any thread.
/// </summary>
internal sealed class Leadership(ReplicaAcceptor acceptor, RangeLeaderOptions options)
{
    /// <summary>How long a request waits for the intents and locks of other transactions.</summary>
    private static readonly TimeSpan IntentTimeout = TimeSpan.FromSeconds(3);

    /// <summary>How long a write waits for flushes and merges, and how often it looks.</summary>
    private static readonly TimeSpan RoomTimeout = TimeSpan.FromSeconds(1),
        RoomRound = TimeSpan.FromMilliseconds(5);

    private static readonly TimeSpan DiskFullRetry = TimeSpan.FromSeconds(5);

    public RangeReplica Replica { get; } = acceptor.Replica;

    public RangeLeaderOptions Options => options;

    public RangeDescriptor Descriptor => options.Descriptor;

    public RangeId Range => options.Descriptor.Id;

    public ServedBy ServedBy { get; } = new(options.Region, options.Descriptor.Id, options.Node, ReplicaRole.Leader);

    /// <summary>
    /// Whether the range holds the catalog, sagas or other data of the database itself. Work that has begun depends on
    /// these, so the memory guard refuses them nothing.
    /// </summary>
    public bool IsSystem { get; } =
        options.Descriptor.Id == RangeId.Meta || SystemNames.HasOwnData(options.Descriptor.Keyspace);

    public RequestRate Requests
    {
        get
        {
            Debug.Assert(Replica.Gate.IsHeldByCurrentThread);
            return field;
        }
    } = new(options.Time);

    /// <summary>Why the leader refuses requests; null while it serves. Written with the gate.</summary>
    public Failure? Refusal
    {
        get => Replica.IsOutOfMemory ? OutOfMemory.Refusal(Range, options.Node) : field;
        private set;
    } = Failure.NotApplied(ErrorCode.Unavailable, $"range {options.Descriptor.Id} has no leader yet");

    /// <summary>
    /// Whether the range is about to be split or sealed: it prepares no transactions meanwhile. Guarded by the gate.
    /// </summary>
    public bool IsSplitting { get; set; }

    /// <summary>Whether this leader has proposed to split the range. Guarded by the gate.</summary>
    public bool HasSplit { get; set; }

    /// <summary>
    /// Why the voters must not change now; null if they may. The new range can only be filled from the replicas that
    /// applied the split, so these must stay until it is led.
    /// </summary>
    public Failure? CheckVoterChange()
    {
        Debug.Assert(Replica.Gate.IsHeldByCurrentThread);
        return (HasSplit || Replica.UnfinishedSplit is not null) && !SplittingFaults.ChangeVotersMeanwhile
            ? RangeFailures.TryAgain(
                ErrorCode.Unavailable,
                $"range {Range} was split, and the new range is not led or not filled yet"
            )
            : null;
    }

    /// <summary>Whether the leader has not served yet. Written with the gate.</summary>
    public bool IsStarting { get; private set; } = true;

    /// <summary>Whether the leader has ended. Written with the gate.</summary>
    public bool IsStopped { get; private set; }

    /// <summary>
    /// The leader's part of the replicated log; null until it wins its election. Set once, with the gate. Never null
    /// while <see cref="Refusal"/> is null.
    /// </summary>
    public ReplicatedLog? Log { get; private set; }

    /// <summary>
    /// The timestamp of the leader's first record. All above it are from this node's clock. Guarded by the gate.
    /// </summary>
    public Timestamp Began { get; private set; }

    /// <summary>When the leader began to serve, as a timestamp of the time provider. Guarded by the gate.</summary>
    public long ServesSince { get; private set; }

    /// <summary>Why this node's log is full, although other nodes may have space; null if it is not.</summary>
    public string? FullReason =>
        Replica.GetFigures() is { Status: WalStatus.DiskFull } figures
            ? figures.StatusDetail ?? "the disk is full"
            : null;

    /// <summary>Why writes are refused for lack of room, here or on too many other voters; otherwise null.</summary>
    public string? NoRoomReason => FullReason ?? Log?.Room.FullQuorumReason;

    /// <summary>Begins the epoch after the election is won. From now on records can be proposed.</summary>
    public void Open(ReplicatedLog log, Timestamp now)
    {
        Debug.Assert(Replica.Gate.IsHeldByCurrentThread);
        Debug.Assert(Log is null, "a leader has one epoch");
        (Log, Began) = (log, now);
    }

    /// <summary>Begins to serve after the first record is committed.</summary>
    /// <returns>Null if it serves. Otherwise it was stopped meanwhile.</returns>
    public Failure? Serve()
    {
        Debug.Assert(Replica.Gate.IsHeldByCurrentThread);
        Debug.Assert(IsStarting && Log is not null, "a leader begins to serve once, after its election");
        if (!IsStopped)
            Refusal =
                Replica.Seal is not null && !MergingFaults.ServeAfterSeal ? RangeFailures.Sealed(Range)
                : Replica.Bound?.Generation > Descriptor.Generation && !SplittingFaults.ServeOldDescriptor ? Divided()
                : null;
        (IsStarting, ServesSince) = (false, options.Time.GetTimestamp());
        return Refusal;
    }

    /// <summary>Ends the leadership for new requests.</summary>
    public void Stop(Failure reason)
    {
        Debug.Assert(Replica.Gate.IsHeldByCurrentThread);
        (IsStopped, Refusal) = (true, reason);
    }

    /// <summary>
    /// Returns why a request with this generation is refused; null if it is served. Requires the gate.
    /// </summary>
    public Failure? CheckServing(long generation) =>
        CheckKeys() ?? (generation == Descriptor.Generation ? null : Moved());

    /// <summary>
    /// Returns why no request for keys is served; null if they are. An earlier leader may have erased keys that were
    /// given up, and they must not come back.
    /// </summary>
    public Failure? CheckKeys()
    {
        Debug.Assert(Replica.Gate.IsHeldByCurrentThread);
        return Refusal
            ?? (
                Replica.IsGivingUp && Replica.MendingBasis.GivenUp[0].At < Began
                    ? RangeFailures.TryAgain(
                        ErrorCode.Unavailable,
                        $"range {Range} is erasing keys that were given up; "
                            + $"if that lasts, see the log of {options.Node}"
                    )
                    : null
            );
    }

    /// <summary>
    /// Returns the refusal of a record if this node's memory has reached a level, or the voters below it are no quorum;
    /// otherwise null. Ask only after looking for earlier attempts, or "not applied" may be untrue.
    /// </summary>
    public Failure? CheckMemory(MemoryLevel refusedFrom)
    {
        Debug.Assert(Replica.Gate.IsHeldByCurrentThread);
        if (IsSystem)
            return null;
        var memory = Replica.Options.Memory;
        if (Replica.HasTooManyRuns || memory is { IsFlushBehind: true, CountedLevel: MemoryLevel.Exhausted })
            return RangeFailures.TryAgain(
                ErrorCode.Overloaded,
                $"range {Range} is written faster than node {options.Node} can move it to disk"
            );
        return memory.RefusalFrom(refusedFrom)
            ?? (
                Log!.Room.QuorumMemory >= refusedFrom
                    ? MemoryGuard.RefusalForPeers($"range {Range}", Log.Room.FullVoters)
                    : null
            );
    }

    /// <summary>
    /// The same for writes. Deletes are the way out of a full node, so they pass for longer. So does the progress of an
    /// index, which each deletion of entries writes.
    /// </summary>
    public Failure? CheckMemory(CommitWrites writes)
    {
        for (var i = 0; i < writes.Count; i++)
        {
            if (!writes.IsDeletionAt(i) && !IsProgressOfIndex(writes.KeyAt(i)))
                return CheckMemory(MemoryLevel.Full);
        }

        return CheckMemory(MemoryLevel.Overfull);

        bool IsProgressOfIndex(ReadOnlySpan<byte> key) =>
            SystemNames.HasEntries(Descriptor.Keyspace) && key[0] < IndexLayout.EntryMark;
    }

    /// <summary>
    /// Asks a quorum whether this epoch is still valid. Confirms everything that was read before this call.
    /// </summary>
    /// <returns>Null if it is valid.</returns>
    public async Task<Failure?> ConfirmEpochAsync() => await Log!.ConfirmAsync() ? null : NoQuorum();

    /// <summary>
    /// Checks whether an answer based on data up to a timestamp may be given: no other leader existed meanwhile, and
    /// later leaders begin above the timestamp.
    /// </summary>
    /// <returns>Null if it may.</returns>
    public async ValueTask<Failure?> ConfirmReadAsync(Timestamp at)
    {
        while (!Log!.MayAnswer(at))
        {
            if (await ConfirmEpochAsync() is { } unconfirmed)
                return unconfirmed;
            if (Log.IsReadable(at))
                break;
        }

        return null;
    }

    /// <summary>Returns until when a new request may wait for undecided transactions, by the monotonic clock.</summary>
    public long IntentDeadline() =>
        options.Time.GetTimestamp() + (long)(IntentTimeout.TotalSeconds * options.Time.TimestampFrequency);

    /// <summary>Begins a write, after a short wait if writes have outrun the flushes or the merges.</summary>
    public ValueTask<T> WithRoomAsync<TRequest, T>(TRequest request, Func<TRequest, ValueTask<T>> write) =>
        IsOutrun ? AfterWaitAsync(request, write) : write(request);

    public bool IsOver(long deadline) => options.Time.GetTimestamp() >= deadline;

    /// <summary>
    /// Repeats an attempt until it has an answer. Proposals need a recent confirmation of the epoch by a quorum.
    /// </summary>
    /// <param name="attempt">
    /// Runs with the gate while the leader serves. Gets the request's <see cref="IntentDeadline"/>.
    /// </param>
    /// <param name="reads">What the attempt will probably read, so that one fetch gets it all.</param>
    public ValueTask<T> RunAsync<T>(Func<long, Attempted<T>> attempt, Func<IEnumerable<LayerQuery>>? reads = null)
        where T : IFailable<T>? => RepeatAsync(attempt, reads, ifRefused: null, proposes: true);

    /// <summary>
    /// The same for an attempt that proposes nothing, and so needs no confirmation before. Gets have a loop of their
    /// own, without a closure and an exception.
    /// </summary>
    /// <param name="attempt">As for <see cref="RunAsync"/>.</param>
    /// <param name="reads">As for <see cref="RunAsync"/>.</param>
    /// <param name="ifRefused">The answer of a leader that does not serve; by default its refusal.</param>
    public ValueTask<T> ReadAsync<T>(
        Func<long, Attempted<T>> attempt,
        Func<IEnumerable<LayerQuery>>? reads = null,
        Func<T>? ifRefused = null
    )
        where T : IFailable<T>? => RepeatAsync(attempt, reads, ifRefused, proposes: false);

    private async ValueTask<T> RepeatAsync<T>(
        Func<long, Attempted<T>> attempt,
        Func<IEnumerable<LayerQuery>>? reads,
        Func<T>? ifRefused,
        bool proposes
    )
        where T : IFailable<T>?
    {
        var deadline = IntentDeadline();
        FetchedAnswers? fetched = null;
        while (true)
        {
            if (proposes && (Log is not { } log || (!log.HasLease && !await log.ConfirmAsync())))
                return T.Failed(NoQuorum());
            Attempted<T> attempted = default;
            LayerQuery[]? missing = null;
            lock (Replica.Gate)
            {
                try
                {
                    if (Refusal is { } refusal)
                        return ifRefused is null ? T.Failed(refusal) : ifRefused();
                    using (Replica.Store.Using(fetched))
                        attempted = attempt(deadline);
                }
                catch (FetchNeededException needed)
                {
                    missing = needed.Queries;
                }
                catch (OutOfMemoryException) when (proposes)
                {
                    Replica.DropState(); // the attempt may have proposed a record without noting its locks
                    throw;
                }
            }

            if (missing is not null)
            {
                if (await Replica.FetchAsync(fetched ??= new(), missing.Concat(reads?.Invoke() ?? [])) is { } unread)
                    return T.Failed(unread);
                continue;
            }

            if (attempted.Blocked is not { } blocked)
                return await attempted.Answer;

            // Waiters go on in the thread that wakes them, and so in their order. One that returned to its grain's
            // scheduler would lose a busy key every time. Only the simulator has a synchronization context.
            await (attempted.Then?.Invoke() ?? blocked).ConfigureAwait(SynchronizationContext.Current is not null);
        }
    }

    public Failure Moved() => Failure.NotApplied(ErrorCode.RangeMoved, $"the key is not in range {Range}");

    /// <summary>The range was split, and this leader was started with a descriptor from before.</summary>
    public Failure Divided() =>
        Failure.NotApplied(ErrorCode.RangeMoved, $"range {Range} was split, and this node does not know it yet");

    public Failure FullDisk(string reason) =>
        Failure.NotApplied(ErrorCode.Unavailable, $"range {Range} takes no writes: {reason}") with
        {
            RetryAfter = DiskFullRetry,
        };

    /// <summary>The response to a request whose record is logged here, and which full followers refuse.</summary>
    public Failure Undecided(string reason) =>
        Failure.Unknown(ErrorCode.OutcomeUnknown, $"range {Range} has logged the write, but {reason}") with
        {
            RetryAfter = DiskFullRetry,
        };

    private bool IsOutrun => !IsSystem && (Replica.Options.Memory.IsFlushBehind || Replica.HasTooManyRuns);

    private async ValueTask<T> AfterWaitAsync<TRequest, T>(TRequest request, Func<TRequest, ValueTask<T>> write)
    {
        for (var budget = new TimeBudget(options.Time, RoomTimeout); IsOutrun && !budget.IsOver; )
            await Task.Delay(RoomRound, options.Time);
        return await write(request);
    }

    private Failure NoQuorum() =>
        Refusal
        ?? RangeFailures.TryAgain(
            ErrorCode.Unavailable,
            Log is { IsFillingQuorum: true }
                ? $"range {Range}: a replica that its majority needs is still catching up"
                : $"range {Range}: fewer than a majority of its replicas respond"
        );
}
