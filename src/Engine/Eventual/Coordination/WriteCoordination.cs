using GrainDb.Engine.Memory;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Coordinates one write of an eventual key, on a replica of its partition. The steps: (1) This replica evaluates the
/// write, creates its dot and makes the new state durable. (2) It sends the state to all others at once. (3) For each
/// replica that does not take it, another node gets a hint, and the replica gets the state again while its node is up.
/// (4) The caller gets an answer once the level is met, cannot be met any more, or the time is up. Steps 2 and 3
/// continue. If a removal from a data type has seen more than this replica, the missing state is first fetched from the
/// others.
/// <para>
/// A write that fails before step 1 certainly did not happen, and another replica may coordinate it. After step 1 the
/// write exists. With too few acknowledgements its outcome is unknown, and giving it to another replica would write it
/// twice. After a crash the state is here, and perhaps elsewhere, and comparisons of replicas spread it.
/// </para>
/// <para>
/// At level local the state goes to all regions too, but the answer depends only on the replicas of this one.
/// </para>
/// <para>
/// The puts of a load take these steps together, with one flush and one message for each replica. They leave no hints,
/// because a comparison brings a replica many keys faster than hints do.
/// </para>
/// </summary>
internal sealed class WriteCoordination
{
    /// <summary>The pause before a replica that did not take the state gets it again.</summary>
    private static readonly TimeSpan RepeatPause = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a replica counts as full before it is asked again.</summary>
    private static readonly TimeSpan FullFor = TimeSpan.FromSeconds(1);

    private readonly EventualReplica _replica;
    private readonly IEventualTransport _transport;
    private readonly EventualOptions _options;
    private readonly TimeProvider _time;
    private readonly string _node;
    private readonly PartitionConfiguration _configuration;

    /// <summary>The replicas that count for the level.</summary>
    private readonly PartitionConfiguration _counted;

    private readonly EventualLevel _level;
    private readonly bool _sloppy;
    private readonly TaskCompletionSource _decided = new();

    // Guards the following fields.
    private readonly Lock _gate = new();
    private readonly Dictionary<Guid, EventualReply> _replies = [];
    private readonly HashSet<string> _hinting = [];
    private int _open;
    private bool _isOutdated;

    /// <summary>Creates the coordination of a write.</summary>
    /// <param name="replica">This node's replica.</param>
    /// <param name="node">This node.</param>
    /// <param name="transport">Reaches the other replicas.</param>
    /// <param name="options">The limits.</param>
    /// <param name="time">Measures the deadline.</param>
    /// <param name="configuration">The partition's replicas.</param>
    /// <param name="level">How many replicas must have the write durably.</param>
    /// <param name="sloppy">Whether a hint counts for its replica.</param>
    public WriteCoordination(
        EventualReplica replica,
        string node,
        IEventualTransport transport,
        EventualOptions options,
        TimeProvider time,
        PartitionConfiguration configuration,
        EventualLevel level,
        bool sloppy
    )
    {
        _replica = replica;
        _node = node;
        _transport = transport;
        _options = options;
        _time = time;
        _configuration = configuration;
        _counted = Levels.Counted(configuration, level, node);
        _level = level;
        _sloppy = sloppy;
    }

    /// <summary>Completes when all calls of the write have ended, perhaps long after its answer.</summary>
    public Task Ended { get; private set; } = Task.CompletedTask;

    /// <summary>The result of the write on this replica; null if it was not evaluated here.</summary>
    public LocalWrite? Local { get; private set; }

    /// <summary>
    /// Whether another replica refused because it knows a newer configuration or does not exist in this one.
    /// </summary>
    public bool IsOutdated => Volatile.Read(ref _isOutdated);

    /// <summary>Carries out a write.</summary>
    /// <param name="idempotency">
    /// Makes a repeated request take effect once, as long as this replica or its replacement coordinates all attempts;
    /// null for none.
    /// </param>
    /// <param name="patience">How long to wait for the level, including what must be asked first.</param>
    /// <param name="further">See <see cref="CoordinateWrite.Further"/>.</param>
    public async Task<EventualWriteResult> RunAsync(
        EventualWrite write,
        IdempotencyStamp? idempotency,
        TimeSpan patience,
        EventualWrite[]? further = null
    )
    {
        if (!_configuration.Contains(_replica.Id))
            return EventualWriteResult.Failed(
                Failure.NotApplied(ErrorCode.RangeMoved, "this replica no longer belongs to the partition")
            );
        if (!_sloppy && !Levels.IsMet(_counted, _level, id => id == _replica.Id || IsReachable(id)))
            return EventualWriteResult.Failed(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    "too few replicas are available for this level; nothing was written"
                )
            );
        var started = _time.GetTimestamp();
        EventualWrite[]? puts = further is null ? null : [write, .. further];
        var unheard = puts is null
            ? await PrepareAsync(write, idempotency, started, patience)
            : await PrepareLoadAsync(puts, started, patience);
        if (unheard is not null)
            return EventualWriteResult.Failed(unheard) with { Coordinator = _node, Partition = _replica.Partition };
        var peersFull =
            _replica.Peers.IsAnyFull && write.Kind != EventualWriteKind.Delete
                ? await CheckPeersAsync(Left(started, patience) / 2)
                : null;
        var local = puts is null
            ? await _replica.WriteAsync(write, _configuration.Version, idempotency, peersFull)
            : await _replica.LoadAsync(puts, _configuration.Version, peersFull);
        if (local.Failure is { } failure)
            return EventualWriteResult.Failed(failure) with { Coordinator = _node, Partition = _replica.Partition };
        return await SpreadAsync(write, local, Left(started, patience));
    }

    /// <summary>
    /// Sends the result of a write to the other replicas. After a refusal this is repeated with a newer configuration;
    /// the write is not evaluated again.
    /// </summary>
    /// <param name="local">Its result on this replica.</param>
    /// <param name="patience">How long to wait for the level.</param>
    public async Task<EventualWriteResult> SpreadAsync(EventualWrite write, LocalWrite local, TimeSpan patience)
    {
        Local = local;
        Begin(write, local);
        await WaitAsync(patience);
        return Result(local);
    }

    /// <summary>
    /// Asks the other replicas for what this one may lack. If they are silent, half of the time remains for the level
    /// or for another coordinator.
    /// </summary>
    /// <returns>Null if the write can be carried out here, otherwise the reason why not.</returns>
    private async Task<Failure?> PrepareAsync(
        EventualWrite write,
        IdempotencyStamp? idempotency,
        long started,
        TimeSpan patience
    )
    {
        var mayBeDone =
            idempotency is not null
            && _replica.MayLackRequest(idempotency.Key)
            && (idempotency.OtherKey is not { } other || _replica.MayLackRequest(other));
        if (!mayBeDone && !await _replica.LacksWhatGoesAsync(write))
            return null;
        var inquiry = new WriteInquiry(_replica, _transport, _time, _configuration);
        var failure = mayBeDone
            ? await inquiry.AskForRequestAsync(idempotency!, _counted, Left(started, patience) / 2)
            : null;
        if (failure is null && await _replica.LacksWhatGoesAsync(write) && !IsKnown(idempotency))
            failure = await inquiry.CatchUpAsync(write, Left(started, patience) / 2);
        Ended = inquiry.Ended;
        return failure;
    }

    private async Task<Failure?> PrepareLoadAsync(EventualWrite[] puts, long started, TimeSpan patience)
    {
        foreach (var put in await _replica.FetchAsync(() => Array.FindAll(puts, _replica.LacksWhatGoes)))
        {
            if (await PrepareAsync(put, idempotency: null, started, patience) is { } failure)
                return failure;
        }

        return null;
    }

    /// <summary>
    /// Returns the refusal if the level can be met only with replicas whose memory is full; otherwise null. A refused
    /// write brings no news of them, so an empty merge asks those that have not answered recently.
    /// </summary>
    private async Task<Failure?> CheckPeersAsync(TimeSpan timeout)
    {
        if (FindFull() is not [_, ..] full || IsMetWithout(full))
            return null;
        var asking = Task.WhenAll(
            full.Where(peer => _replica.Peers.SaidFullAt(peer.Id) is { } at && _time.GetElapsedTime(at) >= FullFor)
                .Select(AskForMemoryAsync)
                .ToList()
        );
        if (!asking.IsCompleted)
        {
            using var enough = new CancellationTokenSource();
            await Task.WhenAny(asking, Task.Delay(timeout, _time, enough.Token));
            enough.Cancel(); // synchronously, unlike CancelAsync
        }

        full = FindFull();
        return full.Count == 0 || IsMetWithout(full)
            ? null
            : MemoryGuard.RefusalForPeers($"partition {_replica.Partition}", full.Select(peer => peer.Node));
    }

    private List<ReplicaDescriptor> FindFull() =>
        [.. _counted.All.Where(peer => _replica.Peers.SaidFullAt(peer.Id) is not null)];

    private bool IsMetWithout(List<ReplicaDescriptor> full) =>
        Levels.IsMet(_counted, _level, id =>
            id == _replica.Id || (!full.Exists(peer => peer.Id == id) && (_sloppy || IsReachable(id)))
        );

    private async Task AskForMemoryAsync(ReplicaDescriptor peer)
    {
        var request = new MergeRequest(peer.Id, _configuration.Version, _replica.Standing.Epoch, []);
        var answer = await _transport.MergeAsync(_replica.Partition, peer, request);
        _replica.Peers.Note(peer.Id, answer?.Memory, _time);
    }

    /// <summary>Whether the request has already taken effect, so that it is not evaluated again.</summary>
    private bool IsKnown(IdempotencyStamp? idempotency) =>
        idempotency is not null
        && _replica
            .FindRequest(
                new RequestQuery(_replica.Id, _configuration.Version, idempotency.Key)
                {
                    OtherKey = idempotency.OtherKey,
                }
            )
            .Result
            is not null;

    private TimeSpan Left(long started, TimeSpan patience)
    {
        var left = patience - _time.GetElapsedTime(started);
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    private bool IsReachable(Guid id) =>
        _transport.IsReachable(_configuration.All.First(replica => replica.Id == id).Node);

    private void Begin(EventualWrite write, LocalWrite local)
    {
        var others = _configuration.All.Where(replica => replica.Id != _replica.Id).ToList();
        lock (_gate)
        {
            _replies[_replica.Id] = EventualReply.Ok;
            if (local.State.IsEmpty)
                // Every replica had this tombstone, and it was collected.
                others.ForEach(replica => _replies[replica.Id] = EventualReply.Ok);
            _open = local.State.IsEmpty ? 0 : others.Count(replica => _counted.Contains(replica.Id));
        }

        Decide();
        if (local.State.IsEmpty)
            return;
        var states = local.Loaded ?? [new KeyState(write.Key, local.State)];
        Ended = Task.WhenAll([Ended, .. others.Select(replica => SpreadAsync(replica, states, local))]);
    }

    private async Task SpreadAsync(ReplicaDescriptor to, KeyState[] states, LocalWrite local)
    {
        var reply = await SendAsync(to, states, local.Epoch, local.Request);
        Note(to, reply);
        var counts = _counted.Contains(to.Id);
        if (reply != EventualReply.Ok)
        {
            if (local.Loaded is not null)
                _transport.NoteMissed(_replica.Partition, to);
            await Task.WhenAll(
                local.Loaded is null ? HintAsync(to, states[0], local.Epoch) : Task.CompletedTask,
                counts ? RepeatAsync(to, states, local) : Task.CompletedTask
            );
        }

        lock (_gate)
            _open -= counts ? 1 : 0;
        Decide();
    }

    /// <summary>
    /// Repeats the state while the caller waits and the replica's node is up, because the level may lack only this
    /// replica. If there is a newer configuration, it repeats nothing with this one.
    /// </summary>
    private async Task RepeatAsync(ReplicaDescriptor to, KeyState[] states, LocalWrite local)
    {
        while (!_decided.Task.IsCompleted && !IsOutdated && _transport.IsReachable(to.Node))
        {
            await Task.Delay(RepeatPause, _time);
            if (
                _decided.Task.IsCompleted
                || await SendAsync(to, states, local.Epoch, local.Request) != EventualReply.Ok
            )
                continue;
            Note(to, EventualReply.Ok);
            return;
        }
    }

    private async Task<EventualReply> SendAsync(
        ReplicaDescriptor to,
        KeyState[] states,
        long epoch,
        RequestResult? request
    )
    {
        for (var refresh = 0; refresh < _options.MaxRefreshes; refresh++)
        {
            var answer = _transport.IsReachable(to.Node)
                ? await _transport.MergeAsync(
                    _replica.Partition,
                    to,
                    new MergeRequest(to.Id, _configuration.Version, epoch, states)
                    {
                        Requests = request is null ? [] : [request],
                    }
                )
                : null;
            if (answer is null)
                return EventualReply.Timeout;
            _replica.Peers.Note(to.Id, answer.Memory, _time);
            if (answer.Outcome == EventualOutcome.Done)
                return EventualReply.Ok;
            if (
                answer.Outcome is EventualOutcome.OldConfiguration or EventualOutcome.UnknownReplica
                && _counted.Contains(to.Id)
            )
                Volatile.Write(ref _isOutdated, true);
            if (answer.Outcome != EventualOutcome.OldEpoch)
                return EventualReply.Error;

            // Tombstones were collected since the states were read. Read them again, without the collected ones.
            var keys = Array.ConvertAll(states, state => state.Key);
            var again = new StatesRequest(_replica.Id, _configuration.Version, keys, MaxBytes: int.MaxValue);
            var now = await _replica.FetchAsync(() => _replica.GetStates(again));
            if (now.Outcome != EventualOutcome.Done || Array.Exists(now.Items, item => item.State.IsEmpty))
                return EventualReply.Error;
            (states, epoch) = (now.Items, now.Epoch);
        }

        return EventualReply.Error;
    }

    /// <summary>
    /// Asks another node to store a hint. Each fallback node stands for one replica of its own region, and may count
    /// for the level. This node stores the last hint itself; that one never counts, because this node already has the
    /// state.
    /// <para>
    /// A replica of another region gets a hint only if that may count for the level, because in a long cut its hints
    /// would use up the quota. If nobody keeps a hint, a comparison brings the replica the state.
    /// </para>
    /// </summary>
    private async Task HintAsync(ReplicaDescriptor target, KeyState state, long epoch)
    {
        var hint = new Hint(_replica.Partition, target, state.Key, state.State, epoch);
        var region = _configuration.RegionOf(target.Node);
        var isInRegion = region == _configuration.RegionOf(_node);
        foreach (
            var node in isInRegion || (_sloppy && _counted.Contains(target.Id))
                ? _configuration.Within(region).Fallbacks
                : []
        )
        {
            lock (_gate)
            {
                if (!_transport.IsReachable(node) || !_hinting.Add(node))
                    continue;
            }

            if (await _transport.StoreHintAsync(node, hint) is { Outcome: HintOutcome.Stored })
            {
                Note(target, EventualReply.Hinted);
                return;
            }
        }

        var isKept = isInRegion && await _transport.StoreHintAsync(_node, hint) is { Outcome: HintOutcome.Stored };
        if (!isKept && !EventualFaults.ForgetMissed)
            _transport.NoteMissed(_replica.Partition, target);
    }

    /// <summary>Records the reply of a replica. Once a replica has the state, this does not change.</summary>
    private void Note(ReplicaDescriptor replica, EventualReply reply)
    {
        lock (_gate)
        {
            if (!_replies.TryGetValue(replica.Id, out var known) || known != EventualReply.Ok)
                _replies[replica.Id] = reply;
        }

        Decide();
    }

    private void Decide()
    {
        bool decided;
        lock (_gate)
            decided = _open == 0 || IsMet();
        if (decided)
            _decided.TrySetResult();
    }

    private bool IsMet() =>
        Levels.IsMet(_counted, _level, id =>
            _replies.TryGetValue(id, out var reply)
            && (reply == EventualReply.Ok || (_sloppy && reply == EventualReply.Hinted))
        )
        || (
            EventualFaults.CountRemoteReplicas
            && _replies.Values.Count(reply => reply == EventualReply.Ok) >= _level.Needed(_counted.Members.Length)
        );

    private async Task WaitAsync(TimeSpan patience)
    {
        await _decided.Task.WaitAsync(patience, _time).Quietly();
        _decided.TrySetResult(); // the caller no longer waits
    }

    private EventualWriteResult Result(LocalWrite local)
    {
        lock (_gate)
        {
            var met = IsMet();
            return new()
            {
                Failure = met
                    ? null
                    : Failure.Unknown(
                        ErrorCode.OutcomeUnknown,
                        $"{_replies.Values.Count(reply => reply == EventualReply.Ok)} of {_configuration.All.Count} "
                            + "replicas have the write; the requested level was not reached in time"
                    ),
                Version = local.Timestamp,
                Dot = local.Dot,
                Existed = local.Existed,
                Context = local.Context,
                Coordinator = _node,
                Partition = _replica.Partition,
                IsRepeated = local.IsRepeated,
                State = local.State,
                Replicas =
                [
                    .. _configuration.All.Select(replica => new EventualVote(
                        replica.Node,
                        _replies.GetValueOrDefault(replica.Id, met ? EventualReply.Pending : EventualReply.Timeout),
                        "",
                        IsStale: false
                    )),
                ],
            };
        }
    }
}
