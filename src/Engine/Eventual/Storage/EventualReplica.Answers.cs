using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Eventual;

/// <content>
/// What others ask of a replica. With runs, a read of states blocks. It takes the standing first, so its states are at
/// least as new as its epoch.
/// </content>
internal sealed partial class EventualReplica
{
    /// <summary>Stands for the answer of a merge that has filled its batch, and goes on in the next.</summary>
    private static readonly MergeAnswer Unfinished = new(EventualOutcome.Unable, "");

    private static readonly TimeSpan OverloadedRetry = TimeSpan.FromSeconds(1);

    // Of the current round. A restart forgets it, which ends the round.
    private Guid _round;
    private Lsn _roundMark;
    private DeadKeyWalk _forgetting = new();
    private int _repairMarks;

    /// <summary>
    /// Carries out a write that this replica coordinates: evaluates it, gives it its dot, and makes the new state
    /// durable here. The caller then sends the state to the other replicas. It may give the write itself to another
    /// replica only if this one certainly did nothing.
    /// </summary>
    /// <param name="write">What to do.</param>
    /// <param name="configuration">Version of the caller's configuration.</param>
    /// <param name="idempotency">
    /// Makes a repeated request have one effect: it gets the stored result. Null for none.
    /// </param>
    /// <param name="peersFull">If given, this is the answer unless the request has a stored result.</param>
    public Task<LocalWrite> WriteAsync(
        EventualWrite write,
        long configuration,
        IdempotencyStamp? idempotency = null,
        Failure? peersFull = null
    )
    {
        return _commits.RunAsync<LocalWrite>(
            new(
                write.Key.Length + write.Value.Length,
                batch => Write(batch, write, configuration, idempotency, peersFull),
                exception => Failed(Refused(exception))
            ),
            Failed
        );
    }

    /// <summary>
    /// Does what <see cref="WriteAsync"/> does for the puts of a load, in one operation of the log. If one of them is
    /// refused, the earlier ones stay, so the outcome is unknown. Comparisons spread those.
    /// </summary>
    public Task<LocalWrite> LoadAsync(EventualWrite[] puts, long configuration, Failure? peersFull)
    {
        var states = new List<KeyState>(puts.Length);
        var isCutShort = false;
        return _commits.RunAsync<LocalWrite>(
            new(puts.Sum(put => put.Key.Length + put.Value.Length), WriteAll, exception =>
                isCutShort ? Partly(exception.Message) : Failed(Refused(exception))
            ),
            Failed
        );

        LocalWrite WriteAll(ReplicaBatch batch)
        {
            LocalWrite? local = null;
            foreach (var put in puts)
            {
                local = Write(batch, put, configuration, idempotency: null, peersFull);
                if (local.Failure is { } failure)
                    return isCutShort ? Partly(failure.Detail) : local;
                states.Add(new(put.Key, local.State));
                isCutShort = states.Count < puts.Length;
            }

            return local! with
            {
                Loaded = [.. states],
            };
        }

        static LocalWrite Partly(string why) => Failed(Failure.Unknown(ErrorCode.OutcomeUnknown, why));
    }

    /// <summary>
    /// Merges states, durably. Small states may meet large ones here, so one request may take several batches.
    /// </summary>
    public Task<MergeAnswer> MergeAsync(MergeRequest request)
    {
        Queue<SentState> items;
        try
        {
            items = Decode(request.Items);
        }
        catch (InvalidDataException exception)
        {
            return Task.FromResult(Answer(EventualOutcome.Unable, exception.Message));
        }

        return _commits.RunAsync<MergeAnswer>(
            new(
                request.Items.Sum(item => item.Key.Length + item.State.Length),
                batch => Merge(batch, request, items),
                exception => Answer(EventualOutcome.Unable, exception.Message)
            )
            {
                IsUnfinished = static answer => ReferenceEquals(answer, Unfinished),
            },
            refusal => Answer(EventualOutcome.Unable, refusal.Reason)
        );
    }

    /// <summary>Finds the stored result of a write with an idempotency key.</summary>
    public RequestAnswer FindRequest(RequestQuery query)
    {
        lock (_gate)
        {
            var outcome = Check(_standing, query.Replica, query.Configuration);
            return new(
                outcome,
                outcome == EventualOutcome.Done
                    ? _requests.Find(query.Key) ?? (query.OtherKey is { } other ? _requests.Find(other) : null)
                    : null
            );
        }
    }

    /// <summary>
    /// Whether the replica that this one replaced may have carried the write out. Then others have to be asked.
    /// </summary>
    public bool MayLackRequest(string key)
    {
        lock (_gate)
        {
            return !_standing.RequestsSince.IsZero
                && _standing.RequestsSince.Add(TransactionLimits.IdempotencyRetention) > _clock.Now()
                && _requests.Find(key) is null;
        }
    }

    /// <summary>
    /// Whether a removal from a data type has a context with writes that this replica has not seen. It could not remove
    /// them: they would come back when it hears of them. The same holds for a value whose context has more actors than
    /// the key takes from a client.
    /// </summary>
    /// <param name="write">A write of any kind.</param>
    public bool LacksWhatGoes(EventualWrite write)
    {
        var isType = CrdtReading.IsCrdt(Options.Policy);
        var mayLack = !isType || write.Kind == EventualWriteKind.Delete || write.Operation?.Action == CrdtAction.Remove;
        if (
            !mayLack
            || write.Context.IsEmpty
            || EventualFaults.RemoveUnknown
            || !CausalContext.TryDecode(write.Context, write.Key.Span, out var context, out _)
        )
            return false;
        StoredKey? stored;
        try
        {
            stored = _store.Find(write.Key);
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            return true;
        }

        var known = stored is null ? VersionVector.Empty : DottedSetCodec.Decode(stored.Encoded).Context;
        return isType ? !known.Covers(context.Seen) : context.Overfills(known);
    }

    /// <summary>The state of a key.</summary>
    public StateAnswer Read(StateRequest request)
    {
        var standing = Standing;
        try
        {
            var outcome = Check(standing, request.Replica, request.Configuration);
            return new(
                outcome,
                outcome == EventualOutcome.Done ? _store.Find(request.Key)?.Encoded : default,
                standing.Epoch,
                standing.NeedsRepair
            );
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            return new(EventualOutcome.Unable, default, standing.Epoch, NeedsRepair: true);
        }
    }

    /// <summary>
    /// Begins a comparison. A newer configuration is durable before the answer, so that no request by an older one is
    /// served afterwards.
    /// </summary>
    /// <remarks>
    /// The replica enters a newer epoch although no round told it to. That is safe: no replica enters an epoch before
    /// all members were compared for it. If this one was a member then, it was compared too. If it joined later, the
    /// replica that told it the epoch knew the newer configuration by then, and could not enter an epoch of the older
    /// one any more; so nothing was forgotten under that epoch.
    /// </remarks>
    public async Task<ExchangeAnswer> OpenExchangeAsync(ExchangeRequest request)
    {
        var standing = Standing;
        var isNew =
            request.Configuration > standing.Configuration || (request.Epoch > standing.Epoch && standing.IsJoined);
        if (
            isNew
            && request.Replica == Id
            && request.Configuration >= standing.Configuration
            && !await FollowAsync(request.Configuration, request.Epoch)
        )
            return new(EventualOutcome.Unable, 0, 0, NeedsRepair: true);
        lock (_gate)
        {
            var outcome = Check(_standing, request.Replica, request.Configuration);
            return new(
                outcome == EventualOutcome.Done && !_standing.IsJoined ? EventualOutcome.Joining : outcome,
                _store.Tree.Root,
                _standing.Epoch,
                _standing.NeedsRepair
            );
        }
    }

    /// <summary>Children of nodes of the tree.</summary>
    public TreeAnswer GetTree(TreeRequest request)
    {
        if (
            request.Level is < 0 or >= MerkleTree.Levels - 1
            || request.Nodes.Any(node => (uint)node >= (uint)MerkleTree.NodesOf(request.Level))
        )
            return new(EventualOutcome.Unable, []);
        lock (_gate)
        {
            var outcome = Check(_standing, request.Replica, request.Configuration);
            return outcome != EventualOutcome.Done
                ? new(outcome, [])
                : new(
                    outcome,
                    [
                        .. request
                            .Nodes.SelectMany(node => Enumerable.Range(node * MerkleTree.Fan, MerkleTree.Fan))
                            .Select(child => _store.Tree.HashOf(request.Level + 1, child)),
                    ]
                );
        }
    }

    /// <summary>A page of the keys of a leaf, and of further leaves that fit.</summary>
    public LeafAnswer GetLeaf(LeafRequest request)
    {
        if ((uint)request.Leaf >= MerkleTree.Leaves)
            return new(EventualOutcome.Unable, [], IsLast: true);
        var standing = Standing;
        try
        {
            var outcome = Check(standing, request.Replica, request.Configuration);
            if (outcome != EventualOutcome.Done)
                return new(outcome, [], IsLast: true);
            var keys = new List<LeafEntry>();
            var bytes = 0;
            foreach (var (key, stored) in _store.Leaf(request.Leaf, request.After))
            {
                if (bytes > request.MaxBytes)
                    return new(outcome, [.. keys], IsLast: false);
                keys.Add(new(key, stored.Hash));
                bytes += key.Length + sizeof(ulong);
            }

            var further = 0;
            foreach (var leaf in (request.Further ?? []).TakeWhile(leaf => (uint)leaf < MerkleTree.Leaves))
            {
                List<LeafEntry> whole =
                [
                    .. _store.Leaf(leaf, after: null).Select(pair => new LeafEntry(pair.Key, pair.Value.Hash)),
                ];
                bytes += whole.Sum(entry => entry.Key.Length + sizeof(ulong));
                if (bytes > request.MaxBytes)
                    break;
                keys.AddRange(whole);
                further++;
            }

            return new(outcome, [.. keys], IsLast: true) { Further = further };
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            return new(EventualOutcome.Unable, [], IsLast: true);
        }
    }

    /// <summary>States of keys.</summary>
    public StatesAnswer GetStates(StatesRequest request)
    {
        var standing = Standing;
        try
        {
            var outcome = Check(standing, request.Replica, request.Configuration);
            if (outcome != EventualOutcome.Done)
                return new(outcome, 0, []);
            var items = new List<KeyState>();
            var bytes = 0;
            foreach (var key in request.Keys)
            {
                if (bytes > request.MaxBytes)
                    break;
                items.Add(new(key, _store.Find(key)?.Encoded));
                bytes += key.Length + items[^1].State.Length;
            }

            return new(outcome, standing.Epoch, [.. items]);
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            return new(EventualOutcome.Unable, 0, []);
        }
    }

    /// <summary>A page of all states, or of those of some keys. It has tombstones and expired values too.</summary>
    public StatesPage Export(StatesExport request)
    {
        var standing = Standing;
        try
        {
            if (Check(standing, request.Replica, request.Configuration) != EventualOutcome.Done || !standing.IsJoined)
                return StatesPage.Refused;
            var items = new List<KeyState>();
            var bytes = 0;
            var isLast = true;
            foreach (var (key, stored) in request.Keys is { } keys ? _store.FindAll(keys) : _store.After(request.After))
            {
                isLast = bytes < VersionBlock.TargetBytes && (request.MaxKeys == 0 || items.Count < request.MaxKeys);
                if (!isLast)
                    break;
                items.Add(new(key, stored.Encoded));
                bytes += key.Length + stored.Encoded.Length;
            }

            return new([.. items], isLast, !standing.NeedsRepair) { Epoch = standing.Epoch, Floor = Standing.Floor };
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            return StatesPage.Refused;
        }
    }

    /// <summary>Carries out a step of a round that forgets tombstones. Durable before the answer.</summary>
    public Task<RoundAnswer> StepAsync(RoundRequest request)
    {
        return _commits.RunAsync<RoundAnswer>(
            new(0, batch => Step(batch, request), exception => Unable(exception.Message)) { GivesRoomBack = true },
            refusal => Unable(refusal.Reason)
        );

        static RoundAnswer Unable(string detail) =>
            new(EventualOutcome.Unable, 0, 0, IsComplete: false) { Detail = detail };
    }

    /// <summary>
    /// Drops the values of keys that have expired (<see cref="ReplicaBatch.Shed"/>). A round would forget them, but it
    /// needs all replicas, and room for what each of them lacks. Their space returns with the next checkpoint or merge.
    /// </summary>
    /// <param name="age">Values that have expired less long ago stay.</param>
    /// <param name="inRuns">
    /// Whether to take those in runs too. That ends when memory or disk have no room for their tombstones.
    /// </param>
    /// <returns>The bytes that the states have lost.</returns>
    internal Task<long> ShedExpiredAsync(TimeSpan age, bool inRuns)
    {
        var (walk, bytes, isOver) = (new DeadKeyWalk(), 0L, false);
        return _commits.RunAsync<long>(
            new(0, Shed, _ => bytes) { GivesRoomBack = true, IsUnfinished = _ => !isOver },
            _ => 0
        );

        long Shed(ReplicaBatch batch)
        {
            isOver =
                _isSealed
                || CrdtReading.IsCrdt(Options.Policy) // the tombstone of a data type needs its content
                || WriteRefusal.CheckWrite(_clock) is not null
                || (inRuns && (Options.Memory.Level >= MemoryLevel.Full || !HasRoomForTombstones()))
                || walk.Step(batch, _clock.Now().Add(-age), inRuns, (key, dead) => bytes += batch.Shed(key, dead));
            return bytes;
        }
    }

    /// <summary>
    /// Lets a new replica take part after it has learned the epoch of a complete one. From then on it takes nothing
    /// older.
    /// </summary>
    /// <returns>Whether that is durable.</returns>
    public Task<bool> JoinAsync(long epoch) =>
        ChangeAsync(standing =>
            standing with
            {
                IsJoined = true,
                Epoch = Math.Max(standing.Epoch, epoch),
                Floor = Math.Max(standing.Floor, epoch),
            }
        );

    /// <summary>
    /// Marks that this replica may lack something. It counts for reads again after it was compared with all others.
    /// </summary>
    /// <returns>Whether that is durable.</returns>
    public Task<bool> MarkForRepairAsync()
    {
        Interlocked.Increment(ref _repairMarks);
        return ChangeAsync(standing => standing with { NeedsRepair = true });
    }

    /// <summary>How often it was marked since it was opened.</summary>
    internal int RepairMarks => Volatile.Read(ref _repairMarks);

    /// <summary>
    /// Removes the mark after a comparison with all others, unless the replica was marked again since.
    /// </summary>
    /// <returns>Whether that is durable.</returns>
    internal Task<bool> MarkRepairedAsync(int marks) =>
        ChangeAsync(standing => standing with { NeedsRepair = standing.NeedsRepair && RepairMarks != marks });

    /// <summary>Forgets the conflicts of a key that a write ended, after a person has looked at them.</summary>
    /// <param name="key">The user's key.</param>
    /// <param name="winner">The write that stood.</param>
    /// <returns>Whether there were any; null when their removal is not durable.</returns>
    public Task<bool?> DismissAsync(ReadOnlyMemory<byte> key, Dot winner) =>
        _commits.RunAsync<bool?>(
            new(
                key.Length,
                batch =>
                {
                    bool found;
                    lock (_gate)
                        found = _conflicts.Has(key, winner);
                    if (found)
                        batch.Dismiss(key, winner);
                    return found;
                },
                _ => null
            ),
            _ => null
        );

    /// <summary>Adopts a configuration. Requests by an older one are refused from now on.</summary>
    /// <returns>Whether that is durable.</returns>
    public Task<bool> FollowAsync(long configuration, long epoch) =>
        ChangeAsync(standing =>
            standing with
            {
                Configuration = Math.Max(standing.Configuration, configuration),
                Epoch = standing.IsJoined ? Math.Max(standing.Epoch, epoch) : standing.Epoch,
            }
        );

    private Task<bool> ChangeAsync(Func<ReplicaStanding, ReplicaStanding> change) =>
        _commits.RunAsync<bool>(
            new(
                0,
                batch =>
                {
                    batch.Change(change(batch.Standing));
                    return true;
                },
                _ => false
            )
            {
                GivesRoomBack = true, // a round compares, and a comparison may change the standing
            },
            _ => false
        );

    private EventualOutcome Check(ReplicaStanding standing, Guid replica, long configuration) =>
        replica != Id ? EventualOutcome.UnknownReplica
        : configuration < standing.Configuration ? EventualOutcome.OldConfiguration
        : BrokenReason is not null ? EventualOutcome.Unable
        : EventualOutcome.Done;

    private LocalWrite Write(
        ReplicaBatch batch,
        EventualWrite write,
        long configuration,
        IdempotencyStamp? idempotency,
        Failure? peersFull
    )
    {
        if (configuration < batch.Standing.Configuration)
            return Failed(Failure.NotApplied(ErrorCode.RangeMoved, "the partition has a newer configuration"));
        if (!batch.Standing.IsJoined)
            return Failed(Failure.NotApplied(ErrorCode.Unavailable, "the replica is joining the partition"));
        if (_isSealed)
            return Failed(Failure.NotApplied(ErrorCode.Unavailable, "the replica is damaged, and is being replaced"));
        var current = batch.Current(write.Key);
        if (idempotency is not null && !EventualFaults.ForgetRequests && FindRequest(batch, idempotency) is { } known)
        {
            return known.Stamp.RequestHash == idempotency.RequestHash
                ? Repeated(known, current, batch.Standing.Epoch)
                : Failed(
                    Failure.NotApplied(
                        ErrorCode.IdempotencyMismatch,
                        $"the idempotency key '{idempotency.Key}' was used for another request"
                    )
                );
        }

        if ((CheckMemory(write, current) ?? peersFull) is { } noMemory)
            return Failed(noMemory);
        if (WriteRefusal.CheckWrite(_clock) is { } ahead)
            return Failed(ahead);
        var now = _clock.Now();
        if (NotAfter.Check(now, idempotency, write.NotAfter) is { } untimely)
            return Failed(untimely);
        if (idempotency is not null && CheckCapacity(idempotency, now) is { } full)
            return Failed(full);
        if (
            WriteEvaluator.Evaluate(Options.Policy, current, write, NextDot(batch, current), now, out var result) is
            { } failure
        )
            return Failed(failure);
        if (!batch.TrySet(write.Key, result.Set))
            return Failed(
                Failure.NotApplied(ErrorCode.TooManySiblings, "the values of the key do not fit a record of the log")
            );
        foreach (var conflict in result.Conflicts)
            batch.Note(conflict);
        AdoptIn(batch, configuration);
        var existed = current.IsVisibleAt(now);
        var context = CausalContext.Of(Options.Policy, result.Set, write.Key.Span).Encode();
        var request = idempotency is null
            ? null
            : new RequestResult(
                idempotency with
                {
                    OtherKey = null,
                },
                result.Written.Dot,
                result.Written.Timestamp,
                existed,
                context
            )
            {
                IsGuaranteed = true,
            };
        if (request is not null)
            batch.Remember(request);
        return new(
            null,
            batch.EncodedOf(write.Key),
            result.Written.Dot,
            result.Written.Timestamp,
            existed,
            batch.Standing.Epoch
        )
        {
            Context = context,
            Request = request,
        };
    }

    private Failure? CheckCapacity(IdempotencyStamp stamp, Timestamp now)
    {
        lock (_gate)
            return _requests.CheckCapacity(stamp, now);
    }

    private RequestResult? FindRequest(ReplicaBatch batch, IdempotencyStamp stamp) =>
        FindRequest(batch, stamp.Key) ?? (stamp.OtherKey is { } other ? FindRequest(batch, other) : null);

    private RequestResult? FindRequest(ReplicaBatch batch, string key)
    {
        if (batch.FindRequest(key) is { } added)
            return added;
        lock (_gate)
            return _requests.Find(key);
    }

    private static LocalWrite Repeated(RequestResult known, DottedSet current, long epoch) =>
        new(
            null,
            current.IsEmpty ? default(ReadOnlyMemory<byte>) : DottedSetCodec.Encode(current),
            known.Dot,
            known.Version,
            known.Existed,
            epoch
        )
        {
            Context = known.Context,
            Request = known,
            IsRepeated = true,
        };

    /// <summary>A delete of a key that is here frees memory. That of another key adds a tombstone.</summary>
    private Failure? CheckMemory(EventualWrite write, DottedSet current) =>
        write.Kind != EventualWriteKind.Delete ? Options.Memory.RefusalFrom(MemoryLevel.Full)
        : current.IsEmpty ? Options.Memory.RefusalFrom(MemoryLevel.Overfull)
        : null;

    private Dot NextDot(ReplicaBatch batch, DottedSet current) =>
        new(Options.Actor, EventualFaults.CounterPerKey ? current.Context[Options.Actor] + 1 : batch.Next.Value);

    /// <summary>Returns each key once, because one record is enough for several writes of a key.</summary>
    private static Queue<SentState> Decode(KeyState[] items)
    {
        if (items is [var only])
            return new([new SentState(only.Key, DottedSetCodec.Decode(only.State), only.State)]);
        var byKey = new OrderedDictionary<ReadOnlyMemory<byte>, SentState>(items.Length, KeyComparer.Instance);
        foreach (var (key, encoded) in items)
        {
            var state = DottedSetCodec.Decode(encoded);
            if (!byKey.TryAdd(key, new(key, state, encoded)))
                byKey[key] = new(key, byKey[key].State.Merge(state), Encoded: default);
        }

        return new(byKey.Values);
    }

    private MergeAnswer Merge(ReplicaBatch batch, MergeRequest request, Queue<SentState> items)
    {
        var standing = batch.Standing;
        var outcome = Check(standing, request.Replica, request.Configuration);
        if (outcome != EventualOutcome.Done)
            return Answer(outcome, BrokenReason ?? "");
        if (!standing.IsJoined)
            return Answer(EventualOutcome.Joining, "the replica is joining the partition");
        if (_isSealed)
            return Answer(EventualOutcome.Unable, LayerStack.DamagedDetail);
        if (request.Epoch < standing.Floor && !EventualFaults.IgnoreEpoch)
            return Answer(EventualOutcome.OldEpoch, $"states of epoch {request.Epoch} are not taken any more");
        while (items.TryDequeue(out var item))
        {
            if (MergeOne(batch, item) is { } problem)
                return Answer(EventualOutcome.Unable, problem);
            if (items.Count > 0 && batch.IsFull)
                return Unfinished;
        }

        foreach (var made in request.Requests.Where(made => FindRequest(batch, made.Stamp.Key)?.Dot != made.Dot))
            batch.Remember(made);
        AdoptIn(batch, request.Configuration);
        return Answer(EventualOutcome.Done, HasDamagedRun ? LayerStack.DamagedDetail : "") with
        {
            Configuration = batch.Standing.Configuration,
            NeedsRepair = batch.Standing.NeedsRepair,
        };
    }

    private string? MergeOne(ReplicaBatch batch, SentState sent)
    {
        var (key, state, encoded) = sent;

        // Moves the clock if the sender's is credible. The state is merged in any case: causality does not depend on
        // clocks.
        _clock.TryReceive(state.NewestTimestamp);
        var current = batch.Current(key);
        if (current.Covers(state))
            return null;
        if (
            Options.Memory.Level == MemoryLevel.Exhausted
            && (current.IsEmpty || state.Siblings.Any(sibling => !sibling.IsTombstone))
        )
            return "the memory of the replica's node is full";
        var merged = ConflictRules.Merge(
            EventualFaults.KeepLaterState ? ConflictPolicy.LastWriterWins : Options.Policy,
            current,
            state,
            out var losers
        );
        if (!batch.TrySet(key, merged, ReferenceEquals(merged, state) ? encoded : default))
            return "the values of the key do not fit a record of the log";
        if (losers.Count > 0)
            batch.Note(
                ConflictRules.Record(
                    key,
                    ConflictResolution.Timestamp,
                    merged.Siblings[0].Dot,
                    losers,
                    merged.Siblings[0].Timestamp
                )
            );
        if (EventualFaults.HideLosers)
            return null;
        foreach (var conflict in ConflictRules.EndedFields(Options.Policy, key, current, merged))
            batch.Note(conflict);
        return null;
    }

    private static void AdoptIn(ReplicaBatch batch, long configuration)
    {
        if (configuration > batch.Standing.Configuration)
            batch.Change(batch.Standing with { Configuration = configuration });
    }

    private RoundAnswer Step(ReplicaBatch batch, RoundRequest request)
    {
        var standing = batch.Standing;
        var outcome = Check(standing, request.Replica, request.Configuration);
        if (outcome == EventualOutcome.Done && !standing.IsJoined)
            outcome = EventualOutcome.Joining;
        if (outcome == EventualOutcome.Done && _isSealed)
            outcome = EventualOutcome.Unable;
        if (
            outcome == EventualOutcome.Done
            && request.Step != RoundStep.Begin
            && (request.Round != _round || request.Mark != _roundMark)
        )
            outcome = EventualOutcome.UnknownRound;
        if (outcome != EventualOutcome.Done)
            return new(outcome, standing.Epoch, 0, IsComplete: false);
        AdoptIn(batch, request.Configuration);
        switch (request.Step)
        {
            case RoundStep.Begin:
                if (_round != request.Round)
                    (_round, _roundMark, _forgetting) = (request.Round, new(batch.Next.Value - 1), new());
                return new(outcome, batch.Standing.Epoch, 0, IsComplete: true) { Mark = _roundMark };
            case RoundStep.Enter:
                batch.Change(batch.Standing with { Epoch = Math.Max(standing.Epoch, request.Epoch) });
                return new(outcome, batch.Standing.Epoch, 0, IsComplete: true);
            case RoundStep.Collect when standing.Epoch >= request.Epoch || EventualFaults.CollectEarly:
                batch.Change(batch.Standing with { Floor = Math.Max(standing.Floor, request.Epoch) });
                return Forget(batch, request);
            default:
                return new(EventualOutcome.UnknownRound, standing.Epoch, 0, IsComplete: false);
        }
    }

    private RoundAnswer Forget(ReplicaBatch batch, RoundRequest request)
    {
        List<ReadOnlyMemory<byte>> dead = [];
        var isComplete = _forgetting.Step(batch, request.NotAfter, HasRoomForTombstones(), (key, stored) =>
        {
            if (stored.Lsn <= _roundMark)
                dead.Add(key);
        });
        batch.Forget(dead, HasRoom);
        return new(EventualOutcome.Done, batch.Standing.Epoch, dead.Count, isComplete);
    }

    private bool HasRoom(int recordBytes)
    {
        try
        {
            _log.EnsureRoom(recordBytes);
            return true;
        }
        catch (Exception exception) when (exception is DiskFullException or WalBrokenException)
        {
            return false;
        }
    }

    private static LocalWrite Failed(Failure failure) =>
        new(failure, default, default, default, Existed: false, Epoch: 0);

    private static LocalWrite Failed(Refusal refusal) =>
        Failed(
            refusal.IsFull
                ? Failure.NotApplied(ErrorCode.Overloaded, refusal.Reason) with
                {
                    RetryAfter = OverloadedRetry,
                }
                : Failure.NotApplied(ErrorCode.Unavailable, refusal.Reason)
        );

    private MergeAnswer Answer(EventualOutcome outcome, string detail) =>
        new(outcome, detail) { Memory = Options.Memory.Level };

    /// <summary>A state that another replica has sent, with its bytes unless it was merged from several.</summary>
    private readonly record struct SentState(ReadOnlyMemory<byte> Key, DottedSet State, ReadOnlyMemory<byte> Encoded);
}
