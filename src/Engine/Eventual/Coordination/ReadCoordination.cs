using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Coordinates one read of an eventual key, on a replica of its partition. The steps: (1) Ask all replicas, at level
/// local those of this region. (2) Once enough have answered for the level, merge their states. (3) Above level one,
/// send the merged state to the replicas that lack it, and wait until enough have it, so that no later read of the same
/// level sees less. (4) Answer the caller. Then repair the remaining replicas that are behind or answered late.
/// <para>
/// Replicas that need a repair are merged and repaired, but do not count for the level. The repairs carry the lowest
/// epoch of the merged states, so they cannot bring back a key whose tombstone was collected meanwhile. If a replica
/// refuses them for that reason, the read begins again. It also begins again, after a pause, if the level lacks a
/// replica whose node is up but did not answer.
/// </para>
/// </summary>
internal sealed class ReadCoordination
{
    /// <summary>The pause before replicas that did not answer are asked again.</summary>
    private static readonly TimeSpan RepeatPause = TimeSpan.FromMilliseconds(100);

    private readonly EventualReplica _replica;
    private readonly string _node;
    private readonly IEventualTransport _transport;
    private readonly EventualOptions _options;
    private readonly HybridLogicalClock _clock;
    private readonly TimeProvider _time;
    private readonly PartitionConfiguration _configuration;
    private readonly EventualLevel _level;
    private volatile bool _isOutdated;

    /// <summary>Creates the coordination of a read.</summary>
    /// <param name="replica">This node's replica.</param>
    /// <param name="node">This node.</param>
    /// <param name="transport">Reaches the other replicas.</param>
    /// <param name="options">The limits.</param>
    /// <param name="clock">Gives the time at which the caller checks for expired values.</param>
    /// <param name="time">Measures the deadline.</param>
    /// <param name="configuration">The partition's replicas.</param>
    /// <param name="level">How many replicas must answer.</param>
    public ReadCoordination(
        EventualReplica replica,
        string node,
        IEventualTransport transport,
        EventualOptions options,
        HybridLogicalClock clock,
        TimeProvider time,
        PartitionConfiguration configuration,
        EventualLevel level
    )
    {
        _replica = replica;
        _node = node;
        _transport = transport;
        _options = options;
        _clock = clock;
        _time = time;
        _configuration = Levels.Counted(configuration, level, node);
        _level = level;
    }

    /// <summary>Completes when all calls of the read have ended, perhaps long after its answer.</summary>
    public Task Ended { get; private set; } = Task.CompletedTask;

    /// <summary>Whether another replica refused because it knows a newer configuration.</summary>
    public bool IsOutdated => _isOutdated;

    /// <summary>Reads a key.</summary>
    /// <param name="key">The user's key.</param>
    /// <param name="patience">How long to wait for the level.</param>
    public async Task<EventualReadResult> RunAsync(ReadOnlyMemory<byte> key, TimeSpan patience)
    {
        if (!_configuration.Contains(_replica.Id))
            return EventualReadResult.Failed(
                Failure.NotApplied(ErrorCode.RangeMoved, "this replica no longer belongs to the partition")
            );
        using var enough = new CancellationTokenSource();
        var deadline = Task.Delay(patience, _time, enough.Token);
        EventualReadResult? result = null;
        for (var refreshes = 0; refreshes < _options.MaxRefreshes && !deadline.IsCompleted; )
        {
            var round = new Round(this, key);
            Ended = round.RunAsync();
            await Task.WhenAny(round.Decided, deadline);
            result = round.Decide();
            if (result is null)
                refreshes++;
            else if (result.Failure is null || deadline.IsCompleted || _replica.IsClosed || !round.MaySucceedLater)
                break;
            else
                await Task.WhenAny(Task.Delay(RepeatPause, _time, enough.Token), deadline);
        }

        enough.Cancel(); // synchronously, unlike CancelAsync
        return result
            ?? EventualReadResult.Failed(
                Failure.NotApplied(ErrorCode.Unavailable, "the read met a collection of tombstones; try again")
            );
    }

    /// <summary>One attempt of the read.</summary>
    private sealed class Round(ReadCoordination read, ReadOnlyMemory<byte> key)
    {
        private readonly TaskCompletionSource _decided = new();

        // Guards the following fields.
        private readonly Lock _gate = new();
        private readonly Dictionary<Guid, Reply> _repliesById = [];
        private readonly Dictionary<Guid, EventualReply> _failed = [];
        private DottedSet? _merged;
        private long _mergedEpoch;
        private bool _repairs;
        private bool _mustRestart;
        private bool _isOldConfiguration;
        private EventualReadResult? _answer;

        public Task Decided => _decided.Task;

        /// <summary>
        /// Whether a later attempt may succeed: enough replicas are on live nodes and need neither a repair nor another
        /// configuration.
        /// </summary>
        public bool MaySucceedLater
        {
            get
            {
                lock (_gate)
                    return !_isOldConfiguration && Levels.IsReadMet(read._configuration, read._level, MayCountLater);
            }
        }

        private bool WaitsForRepairs =>
            read._level.Kind != EventualLevelKind.One
            && read._level != EventualLevel.Of(1)
            && !EventualFaults.NoReadRepair;

        public async Task RunAsync()
        {
            await Task.WhenAll(read._configuration.All.Select(AskAsync).ToList());
            Decide();

            // All calls have ended, and the caller has the answer. Merge the late answers too, because they may contain
            // something new.
            List<Reply> behind;
            lock (_gate)
            {
                if (_repliesById.Count == 0)
                    return;
                Merge();
                behind = [.. _repliesById.Values.Where(reply => !IsCurrent(reply))];
            }

            await Task.WhenAll(behind.Select(RepairAsync).ToList());
        }

        /// <returns>The answer, even if the level is not met yet; null if the read must begin again.</returns>
        public EventualReadResult? Decide()
        {
            lock (_gate)
            {
                if (!_mustRestart)
                    _answer ??= Answer();
            }

            _decided.TrySetResult();
            return _answer;
        }

        private EventualReadResult Answer()
        {
            var merged = ConflictRules.Reduce(read._replica.Options.Policy, _merged ?? DottedSet.Empty, out _);
            var met = _merged is not null && (!WaitsForRepairs || IsHeld());
            return new()
            {
                Failure = met
                    ? null
                    : Failure.NotApplied(
                        ErrorCode.Unavailable,
                        _merged is null
                            ? "too few replicas responded for this level"
                            : "too few replicas confirmed the read state in time"
                    ),
                State = met && !merged.IsEmpty ? DottedSetCodec.Encode(merged) : default,
                Context = met ? CausalContext.Of(read._replica.Options.Policy, merged, key.Span).Encode() : default,
                Coordinator = read._node,
                Partition = read._replica.Partition,
                Now = read._clock.Now(),
                IsRepaired = _repairs,
                Replicas = [.. read._configuration.All.Select(replica => VoteOf(replica, merged, met))],
            };
        }

        private EventualVote VoteOf(ReplicaDescriptor replica, DottedSet merged, bool met) =>
            _repliesById.TryGetValue(replica.Id, out var reply)
                ? new(
                    replica.Node,
                    reply.NeedsRepair ? EventualReply.NeedsRepair : EventualReply.Ok,
                    reply.First.Context.ToString(),
                    !reply.First.Covers(merged)
                )
                : new(
                    replica.Node,
                    _failed.GetValueOrDefault(replica.Id, met ? EventualReply.Pending : EventualReply.Timeout),
                    "",
                    IsStale: false
                );

        private async Task AskAsync(ReplicaDescriptor replica)
        {
            var request = new StateRequest(replica.Id, read._configuration.Version, key);
            var answer =
                replica.Id == read._replica.Id ? await read._replica.ReadAsync(request)
                : read._transport.IsReachable(replica.Node)
                    ? await read._transport.ReadAsync(read._replica.Partition, replica, request)
                : null;
            await Task.WhenAll(Record(replica, answer).Select(RepairAsync).ToList());
            DecideIfPossible();
        }

        /// <summary>Records the answer of a replica.</summary>
        /// <returns>The replicas that must be repaired before the caller gets an answer.</returns>
        private List<Reply> Record(ReplicaDescriptor replica, StateAnswer? answer)
        {
            lock (_gate)
            {
                if (answer is not { Outcome: EventualOutcome.Done })
                {
                    _failed[replica.Id] = answer is null ? EventualReply.Timeout : EventualReply.Error;
                    _isOldConfiguration |=
                        answer is { Outcome: EventualOutcome.OldConfiguration or EventualOutcome.UnknownReplica };
                    if (answer is { Outcome: EventualOutcome.OldConfiguration })
                        read._isOutdated = true;
                    return [];
                }

                var reply = new Reply(
                    replica,
                    answer.State.IsEmpty ? DottedSet.Empty : DottedSetCodec.Decode(answer.State),
                    answer.Epoch,
                    answer.NeedsRepair
                );
                _repliesById.Add(replica.Id, reply);
                IEnumerable<Reply> candidates = [reply];
                if (_merged is null)
                {
                    if (!Levels.IsReadMet(read._configuration, read._level, Counts))
                        return [];
                    Merge();
                    candidates = _repliesById.Values;
                }

                List<Reply> behind = WaitsForRepairs ? [.. candidates.Where(each => !IsCurrent(each))] : [];
                _repairs |= behind.Count > 0;
                return _answer is null ? behind : [];
            }
        }

        /// <summary>
        /// Merges without the conflict policy. The repaired replicas apply it and record the conflicts that it
        /// resolves. If the losers were removed here, the conflicts would not be recorded.
        /// </summary>
        private void Merge()
        {
            _merged = _repliesById.Values.Aggregate(DottedSet.Empty, (merged, reply) => merged.Merge(reply.State));
            _mergedEpoch = _repliesById.Values.Min(reply => reply.Epoch);
        }

        private async Task RepairAsync(Reply reply)
        {
            MergeRequest request;
            DottedSet merged;
            lock (_gate)
            {
                merged = _merged!;
                request = new(
                    reply.Replica.Id,
                    read._configuration.Version,
                    _mergedEpoch,
                    [new(key, DottedSetCodec.Encode(merged))]
                );
            }

            var answer =
                reply.Replica.Id == read._replica.Id
                    ? await read._replica.MergeAsync(request)
                    : await read._transport.MergeAsync(read._replica.Partition, reply.Replica, request);
            lock (_gate)
            {
                if (answer is { Outcome: EventualOutcome.Done })
                    reply.State = reply.State.Merge(merged);
                _mustRestart |=
                    answer is { Outcome: EventualOutcome.OldEpoch } && _answer is null && !reply.NeedsRepair;
            }

            DecideIfPossible();
        }

        private void DecideIfPossible()
        {
            bool possible;
            lock (_gate)
                possible = _mustRestart || (_merged is not null && (!WaitsForRepairs || IsHeld()));
            if (possible)
                Decide();
        }

        private bool IsHeld() => Levels.IsReadMet(read._configuration, read._level, Holds);

        private bool Counts(Guid id) =>
            _repliesById.TryGetValue(id, out var reply) && (!reply.NeedsRepair || EventualFaults.CountUnrepaired);

        private bool MayCountLater(Guid id) =>
            _repliesById.ContainsKey(id)
                ? Counts(id)
                : read._transport.IsReachable(read._configuration.All.First(replica => replica.Id == id).Node);

        private bool Holds(Guid id) => Counts(id) && IsCurrent(_repliesById[id]);

        /// <summary>
        /// A replica that has collected a tombstone looks the same as one that still has it, and must not get it again.
        /// </summary>
        private bool IsCurrent(Reply reply) =>
            reply.State.Covers(_merged!)
            || (reply.State.IsEmpty && _merged!.Siblings.All(sibling => sibling.IsTombstone));
    }

    /// <summary>The answer of one replica, and its state after repairs.</summary>
    private sealed class Reply(ReplicaDescriptor replica, DottedSet first, long epoch, bool needsRepair)
    {
        private DottedSet? _later;

        public ReplicaDescriptor Replica => replica;

        public DottedSet First => first;

        public DottedSet State
        {
            get => _later ?? first;
            set => _later = value;
        }

        public long Epoch => epoch;

        public bool NeedsRepair => needsRepair;
    }
}
