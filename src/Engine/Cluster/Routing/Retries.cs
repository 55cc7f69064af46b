using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Routing;

/// <summary>How an attempt has failed.</summary>
internal enum AttemptEnd
{
    /// <summary>Somebody refused it, or it got no answer.</summary>
    Failed,

    /// <summary>The leader was silent, and its successor is known.</summary>
    LeaderReplaced,

    /// <summary>No live node could be asked.</summary>
    NoNode,

    /// <summary>This node is stopping, and has disposed a part that the attempt needed.</summary>
    NodeStopping,
}

/// <summary>What follows a failed attempt.</summary>
internal enum NextStep
{
    /// <summary>The failure is the outcome of the request.</summary>
    Return,

    /// <summary>Another attempt might succeed, but the caller should not wait for that.</summary>
    GiveUp,

    RepeatAtOnce,

    /// <summary>Pause, and repeat.</summary>
    Pause,

    /// <summary>Pause, ask briefly for a newer view of the catalog, and repeat.</summary>
    PauseAndRefresh,

    /// <summary>Read the catalog, and repeat: this node's view may be older than the keyspace.</summary>
    LookUpKeyspace,
}

/// <summary>
/// The table of <see cref="RangeRouter"/>: what follows each failed attempt of one request. Pure.
/// <para>
/// Invariant: a request that may have had an effect is repeated only if its range recognizes the repetition. After such
/// an attempt, only what the range has logged counts as the outcome.
/// </para>
/// </summary>
/// <param name="kind">The kind of the request.</param>
/// <param name="write">The state of a write before its first attempt; unused for other kinds.</param>
/// <param name="spareId">The id that a write without one takes when it must wait for a leader.</param>
internal struct Retries(RequestKind kind, WriteAttempts write, WriteId spareId = default)
{
    /// <summary>
    /// How long to go on while no live node can be asked. One such failure is normal: the leader's node has just
    /// stopped, and another one soon leads. But a caller who waits for the return of a node helps nobody.
    /// </summary>
    private static readonly TimeSpan TimeoutWithoutNode = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a write of the catalog is repeated. An election takes a second or two.</summary>
    private static readonly TimeSpan CatalogRepeatTimeout = TimeSpan.FromSeconds(5);

    private WriteAttempts _write = write;
    private WriteId _spareId = spareId;
    private bool _hasLookedUp;
    private TimeSpan? _withoutNodeSince;
    private TimeSpan? _unansweredSince;

    public readonly RequestKind Kind => kind;

    /// <summary>The id that the next attempt of a write has, and whether it is a repetition.</summary>
    public readonly WriteAttempts Write => _write;

    /// <summary>Whether an attempt without an answer may have had an effect.</summary>
    public readonly bool HasEffect => kind is not (RequestKind.Read or RequestKind.ReplicaRead);

    /// <param name="failure">Why the attempt failed.</param>
    /// <param name="end">How it failed.</param>
    /// <param name="isIdUnusable">See <see cref="WriteResult.IsIdUnusable"/>.</param>
    /// <param name="elapsed">The time since the request began.</param>
    public NextStep After(Failure failure, AttemptEnd end, bool isIdUnusable, TimeSpan elapsed)
    {
        _withoutNodeSince = end == AttemptEnd.NoNode ? _withoutNodeSince ?? elapsed : null;
        if (end == AttemptEnd.NodeStopping)
            return NextStep.Return;
        if (end == AttemptEnd.LeaderReplaced && !HasEffect)
            return NextStep.RepeatAtOnce;
        if (failure.Code == ErrorCode.KeyspaceNotFound && !_hasLookedUp)
        {
            _hasLookedUp = true;
            return NextStep.LookUpKeyspace;
        }

        if (kind != RequestKind.CatalogWrite && RequestRules.IsWorthAnother(failure, kind != RequestKind.ReplicaRead))
            return AfterMissedLeader(elapsed);
        return kind is RequestKind.Write or RequestKind.CatalogWrite
            ? AfterWrite(new WriteResult { Failure = failure, IsIdUnusable = isIdUnusable }, elapsed)
            : NextStep.Return;
    }

    /// <summary>The catalog did not answer, so the next missing keyspace is looked up again.</summary>
    public void ForgetLookUp() => _hasLookedUp = false;

    /// <summary>The answer of a request that gives up, or whose time is over, after this failure.</summary>
    public readonly Failure GiveUp(Failure last) =>
        _write.Unanswered
        ?? (last.Code == ErrorCode.RangeMoved ? Failure.NotApplied(ErrorCode.Unavailable, last.Detail) : last) with
        {
            RetryAfter = last.RetryAfter ?? TimeSpan.FromSeconds(1),
        };

    private NextStep AfterMissedLeader(TimeSpan elapsed)
    {
        if (_write.Unanswered is not null)
            return NextStep.PauseAndRefresh;
        if (!_spareId.IsNone)
            (_write, _spareId) = (_write with { Id = _spareId }, WriteId.None);
        return elapsed - _withoutNodeSince > TimeoutWithoutNode ? NextStep.GiveUp : NextStep.PauseAndRefresh;
    }

    private NextStep AfterWrite(WriteResult result, TimeSpan elapsed)
    {
        if (_write.Settle(result, out _write) is { } settled)
            return ReferenceEquals(settled, result) ? NextStep.Return : NextStep.GiveUp;
        if (_write.Unanswered is null)
            return NextStep.RepeatAtOnce; // without its id, which the range cannot use
        if (RoutingFaults.RepeatWithoutId)
            _write = _write with { Id = WriteId.None };
        _unansweredSince ??= elapsed;
        return kind == RequestKind.CatalogWrite && elapsed - _unansweredSince > CatalogRepeatTimeout
            ? NextStep.GiveUp
            : NextStep.Pause;
    }
}
