using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>The context that all coordinators of a node share.</summary>
internal sealed record CoordinatorContext
{
    /// <summary>The ranges.</summary>
    public required ITransactionRanges Ranges { get; init; }

    /// <summary>Sends decisions to the participants.</summary>
    public required IResolutions Resolutions { get; init; }

    /// <summary>The commits that the node's coordinators have under way.</summary>
    public RunningCommits Commits { get; init; } = new();

    /// <summary>The node's clock.</summary>
    public required HybridLogicalClock Clock { get; init; }

    /// <summary>Source of durations.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>The node's stable name.</summary>
    public required string Node { get; init; }

    /// <summary>The largest value in bytes, except in system keyspaces.</summary>
    public required int MaxValueBytes { get; init; }

    /// <summary>Whether the transactions are the database's own, which may write system keyspaces.</summary>
    public bool MayWriteSystem { get; init; }

    /// <summary>Returns random numbers, for transaction ids and jitter.</summary>
    public required Func<ulong> Random { get; init; }

    /// <summary>
    /// Whether the leader of a range is on this node. Such a range is the best anchor, because its decision needs no
    /// network.
    /// </summary>
    public Func<RangeId, bool> IsLedHere { get; init; } = static _ => false;

    /// <summary>
    /// How little a cut between regions hurts if a range is the anchor. The highest rank wins, before
    /// <see cref="IsLedHere"/>.
    /// </summary>
    public Func<RangeId, int> AnchorRank { get; init; } = static _ => 0;

    /// <summary>Returns the unreachable region without which a range has no majority; null if there is none.</summary>
    public Func<RangeId, string?> UnreachableRegionOf { get; init; } = static _ => null;

    /// <summary>Puts this node's region into a new id (<see cref="TransactionOrigin"/>).</summary>
    public Func<TransactionId, TransactionId> WithOrigin { get; init; } = static id => id;

    /// <summary>Puts the id of an API key into the new id of a one-request transaction.</summary>
    public Func<TransactionId, string, TransactionId> WithOwner { get; init; } = static (id, _) => id;

    /// <summary>Whether <see cref="ReadClocks"/> must ask nodes of other regions.</summary>
    public Func<bool> AreClocksRemote { get; init; } = static () => false;

    /// <summary>
    /// Reads the clocks of all other nodes. Returns the highest timestamp that one of them knows, zero if there are no
    /// others, or null if a node did not answer.
    /// </summary>
    public Func<Task<Timestamp?>> ReadClocks { get; init; } = static () => Task.FromResult<Timestamp?>(null);

    /// <summary>
    /// Finds a keyspace. The failure says that it does not exist, or that this cannot be determined now.
    /// </summary>
    public async ValueTask<(IKeyspaceRoutes? Routes, Failure? Failure)> FindKeyspaceAsync(
        string keyspace,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await Ranges.FindKeyspaceAsync(keyspace, timeout, cancellationToken) is { } routes
                ? (routes, null)
                : (null, Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'"));
        }
        catch (GrainDbException exception)
        {
            return (null, exception.Failure);
        }
    }

    /// <summary>Returns the id of a transaction that begins now.</summary>
    public TransactionId NewId() => NewId(Clock.Now());

    /// <summary>Returns another id for a transaction that began then.</summary>
    public TransactionId NewId(Timestamp began) => WithOrigin(new(began, Random()));

    /// <summary>Returns another id for a one-request transaction that began then.</summary>
    /// <param name="began">When it began.</param>
    /// <param name="owner">See <see cref="TransactRequest.Owner"/>.</param>
    public TransactionId NewId(Timestamp began, string? owner) =>
        owner is null ? NewId(began) : WithOwner(NewId(began), owner);

    /// <summary>
    /// The ranges of a keyspace, which evaluate each <see cref="TransactPart"/>; null if this node knows none.
    /// </summary>
    internal Func<string, IKeyspaceRoutes?> EvaluatingRoutesOf { get; init; } = static _ => null;

    /// <summary>
    /// Asks other nodes for the present, see <see cref="FrozenClock"/>. Its result is null if too few have answered.
    /// Null on a node whose clocks cannot freeze.
    /// </summary>
    internal Func<Task<Timestamp?>>? ReadPresent { get; init; }

    /// <summary>Decides the changes of sagas that a commit brings; null on a node that runs no sagas.</summary>
    internal FormSagaWrites? FormSagaWrites { get; init; }

    internal Contention Contention { get; init; } = new();

    internal JointCommits JointCommits { get; } = new();

    /// <summary>The range whose leader queues the claims of a key; null for none.</summary>
    internal Func<ConflictKey, RangeId?> QueueOf { get; init; } = static _ => null;

    /// <summary>Sends a claim or a release once. The task may fail, or take long.</summary>
    internal Func<RangeId, RangeClaim, Task<ClaimResult>> AskQueue { get; init; } =
        static (_, _) => Task.FromResult(new ClaimResult());

    internal TimeBudget Budget(TimeSpan timeout) => new(Time, timeout);

    /// <summary>Returns a random number in [0, 1) for <see cref="Backoff"/>.</summary>
    public double Jitter() => (Random() >> 11) / (double)(1UL << 53);
}
