using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Runs a transaction on the node where it began. It has a snapshot (<see cref="TransactionReads"/>), keeps the writes
/// until the commit (<see cref="WriteBuffer"/>), and then commits them (<see cref="DistributedCommit"/>). The
/// transaction is active until it is committed, rolled back or expired, or loses its snapshot. After that it keeps its
/// answer.
/// <para>
/// Before the commit, no other node knows anything about it. So if its node dies, an active transaction certainly has
/// no effect. Thread-safe.
/// </para>
/// </summary>
internal sealed partial class TransactionCoordinator
{
    private readonly CoordinatorContext _context;
    private readonly TransactionOptions _options;

    private readonly WriteBuffer _writes;
    private readonly Dictionary<string, Timestamp> _keyspaces = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();
    private TaskCompletionSource<CommitResult>? _commit;
    private CommitOutcome _outcome = new() { Status = TransactionStatus.Active };
    private TransactionReads _reads;
    private long _lastUse;
    private volatile bool _validates;

    /// <summary>Begins an interactive transaction. It is serializable unless it names another level.</summary>
    /// <param name="context">The node's context.</param>
    /// <param name="id">The transaction's new id (<see cref="CoordinatorContext.NewId()"/>).</param>
    /// <param name="options">Valid options; see <see cref="CheckBegin"/>.</param>
    /// <param name="room">Limits its writes. With it, the caller must end the transaction.</param>
    public TransactionCoordinator(
        CoordinatorContext context,
        TransactionId id,
        TransactionOptions options,
        WriteRoom? room = null
    )
        : this(context, id, id.Began, options, room)
    {
        IsInteractive = true;
        _validates |= options.Isolation is null && !CoordinatorFaults.SnapshotByDefault;
    }

    /// <summary>
    /// Begins an attempt of a transaction in one request. Its snapshot is newer than its id. Without a level it takes
    /// the strictest default of its keyspaces, because its checks hold at every level.
    /// </summary>
    internal TransactionCoordinator(
        CoordinatorContext context,
        TransactionId id,
        Timestamp now,
        TransactionOptions options,
        WriteRoom? room = null
    )
    {
        _context = context;
        _options = options;
        _writes = new WriteBuffer(room);
        Id = id;
        ExpiresAt = id.Began.Add(options.Duration).ToTime();
        _reads = new TransactionReads(
            context,
            id,
            options.AsOf.IsZero ? now : options.AsOf,
            isNamed: !options.AsOf.IsZero
        );
        _lastUse = context.Time.GetTimestamp();
        _validates = options.Isolation == IsolationLevel.Serializable;
    }

    /// <summary>The transaction's id.</summary>
    public TransactionId Id { get; }

    /// <summary>When the transaction is rolled back at the latest.</summary>
    public DateTimeOffset ExpiresAt { get; }

    /// <summary>The present snapshot.</summary>
    public Timestamp ReadTimestamp => _reads.ReadTimestamp;

    /// <summary>Whether the transaction is committed or aborted.</summary>
    public bool IsOver
    {
        get
        {
            lock (_gate)
                return _outcome.Status is TransactionStatus.Committed or TransactionStatus.Aborted;
        }
    }

    /// <summary>The present status.</summary>
    public TransactionView View
    {
        get
        {
            lock (_gate)
                return _outcome.ToView(Id);
        }
    }

    /// <summary>All that must be kept of it once it is over.</summary>
    internal CommitOutcome State
    {
        get
        {
            lock (_gate)
                return _outcome;
        }
    }

    private bool IsInteractive { get; }

    /// <summary>Whether it has queued for its keys.</summary>
    internal bool HasClaim { get; set; }

    /// <summary>Takes the snapshot anew. No call may have begun yet.</summary>
    internal void RenewSnapshot() => _reads = new(_context, Id, _context.Clock.Now(), isNamed: false);

    /// <summary>Returns why a transaction with these options is invalid; null if it is valid.</summary>
    public static Failure? CheckBegin(TransactionOptions options, Timestamp now)
    {
        if (options.Isolation is { } level && !Enum.IsDefined(level))
            return Invalid($"unknown isolation {level}; use snapshot or serializable");
        if (options.Duration < TimeSpan.FromSeconds(1) || options.Duration > TransactionLimits.MaxDuration)
            return Invalid(
                $"duration is {options.Duration}; it must be 1 s to {TransactionLimits.MaxDuration.TotalSeconds} s"
            );
        if (!options.AsOf.IsZero && !options.ReadOnly)
            return Invalid("a transaction with a snapshot in the past must be read-only");
        return options.AsOf > now.Add(Time.HybridLogicalClock.DefaultMaxOffset)
            ? Invalid($"{options.AsOf} is in the future")
            : null;
    }

    /// <summary>
    /// Reads a key from the snapshot, or the transaction's own write of it. An own write has version zero, because it
    /// gets its version with the commit.
    /// </summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="key">The user's key.</param>
    /// <param name="timeout">The time for the request.</param>
    /// <param name="cancellationToken">Ends the request.</param>
    public ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => ReadAsync(keyspace, key, ReadPurpose.Value, timeout, cancellationToken);

    /// <summary>
    /// Keeps a write until the commit. Its condition is evaluated now, in the snapshot with the transaction's own
    /// writes, and again by the commit.
    /// </summary>
    /// <returns>
    /// Null if the write is accepted, otherwise the reason why not. The transaction continues in both cases.
    /// </returns>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="write">The write, with the user's key.</param>
    /// <param name="timeout">The time for the request.</param>
    /// <param name="cancellationToken">Ends the request.</param>
    public ValueTask<Failure?> WriteAsync(
        string keyspace,
        KeyWrite write,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => AcceptAsync(keyspace, write, _context, isOfCommit: false, timeout, cancellationToken);

    /// <summary>
    /// Keeps a write of the database itself in a client's transaction. It may go to a system keyspace.
    /// </summary>
    /// <returns>Null if the write is accepted, otherwise the reason why not.</returns>
    public ValueTask<Failure?> WriteSystemAsync(
        string keyspace,
        KeyWrite write,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        AcceptAsync(
            keyspace,
            write,
            _context with
            {
                MayWriteSystem = true,
            },
            isOfCommit: false,
            timeout,
            cancellationToken
        );

    private async ValueTask<Failure?> AcceptAsync(
        string keyspace,
        KeyWrite write,
        CoordinatorContext rules,
        bool isOfCommit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = _context.Budget(timeout);
        if (!isOfCommit && Use() is { } over)
            return over;
        if (_options.ReadOnly)
            return Invalid("the transaction is read-only");
        if (WriteRules.Check(keyspace, write, rules) is { } invalid)
            return invalid;
        var (routes, failure) = await FindAsync(keyspace, budget, cancellationToken);
        if (failure is not null)
            return failure;
        var routed = write with { Key = RoutingKey.Of(routes!.Keyspace.Partitioning, write.Key) };
        if (
            write.Condition.Kind != ConditionKind.None
            && await EvaluateAsync(keyspace, routed, budget, cancellationToken) is { } mismatch
        )
        {
            return mismatch;
        }

        if (write.KeepsExpiry)
            return await WriteKeepingExpiryAsync(keyspace, routed, isOfCommit, budget, cancellationToken);
        lock (_gate)
            return Keep(keyspace, routed, isOfCommit);
    }

    /// <summary>Once the commit has begun, only its own writes are kept.</summary>
    private Failure? Keep(string keyspace, KeyWrite write, bool isOfCommit)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        return (isOfCommit ? null : CheckActive()) ?? _writes.Add(keyspace, write, isOfCommit);
    }

    /// <summary>
    /// Like <see cref="WriteAsync"/> for a delete, but the result says whether the key exists in the snapshot with the
    /// transaction's own writes. As after any read, the key may expire before the commit without a conflict.
    /// </summary>
    /// <param name="keyspace">Name of the keyspace.</param>
    /// <param name="delete">The delete, with the user's key.</param>
    /// <param name="timeout">The time for the request.</param>
    /// <param name="cancellationToken">Ends the request.</param>
    public async ValueTask<WriteResult> DeleteAsync(
        string keyspace,
        KeyWrite delete,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = _context.Budget(timeout);
        var read = await ReadAsync(keyspace, delete.Key, ReadPurpose.Write, timeout, cancellationToken);
        var failure = read.Failure ?? await WriteAsync(keyspace, delete, budget.Left, cancellationToken);
        return failure is null ? new WriteResult { Existed = read.Found } : WriteResult.Failed(failure);
    }

    /// <summary>Keeps the transaction from expiring while it is unused.</summary>
    /// <returns>Null if the transaction is active, otherwise the reason why not.</returns>
    public Failure? KeepAlive() => Use();

    /// <summary>Rolls the transaction back. A commit that has begun continues to its decision.</summary>
    /// <returns>Null if the transaction certainly has no effect. Otherwise it is committed or undecided.</returns>
    public async Task<Failure?> RollbackAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        Task<CommitResult>? committing;
        lock (_gate)
        {
            if (_outcome.Status == TransactionStatus.Active)
                Abort(Failure.NotApplied(ErrorCode.TransactionExpired, $"transaction {Id} was rolled back"));
            committing = _commit?.Task;
        }

        if (committing is null)
            return null;
        return CommitOutcome.OfRollback(Id, await AwaitAsync(committing, timeout, cancellationToken));
    }

    /// <summary>Rolls the transaction back if its duration or the maximum idle time is over.</summary>
    public void ExpireIfDue()
    {
        lock (_gate)
        {
            if (_outcome.Status != TransactionStatus.Active)
                return;
            if (_context.Time.GetUtcNow() >= ExpiresAt)
                Abort(Expired($"lived longer than {_options.Duration.TotalSeconds} s"));
            else if (_context.Time.GetElapsedTime(_lastUse) >= TransactionLimits.MaxIdle)
                Abort(Expired($"was idle for {TransactionLimits.MaxIdle.TotalSeconds} s"));
        }
    }

    /// <summary>Reads a key. The purpose decides how the commit validates it.</summary>
    internal async ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        ReadPurpose purpose,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = _context.Budget(timeout);
        if ((Use() ?? KeyLimits.Check(key)) is { } refused)
            return ReadResult.Failed(refused);
        var (routes, failure) = await FindAsync(keyspace, budget, cancellationToken);
        if (failure is not null)
            return ReadResult.Failed(failure);
        var routed = RoutingKey.Of(routes!.Keyspace.Partitioning, key);
        lock (_gate)
        {
            if (_writes.Find(keyspace, routed) is { } own)
                return OwnWrite(own);
        }

        return After(await _reads.ReadAsync(keyspace, routed, purpose, budget, cancellationToken));
    }

    private ReadResult OwnWrite(KeyWrite own) =>
        own.Kind == WriteKind.Delete
            ? new ReadResult { ReadTimestamp = ReadTimestamp }
            : new ReadResult
            {
                Found = true,
                ContentType = own.ContentType,
                Value = own.Value,
                ExpiresAt = own.ExpiresAt,
                ReadTimestamp = ReadTimestamp,
            };

    /// <summary>
    /// Keeps a put with the expiry of the value that it replaces: the transaction's own, or that of the snapshot. If
    /// the key changes or expires before the commit, that is a conflict.
    /// </summary>
    private async ValueTask<Failure?> WriteKeepingExpiryAsync(
        string keyspace,
        KeyWrite write,
        bool isOfCommit,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        write = write with { KeepsExpiry = false };
        var read = After(await _reads.ReadAsync(keyspace, write.Key, ReadPurpose.Write, budget, cancellationToken));
        if (read.Failure is not null)
            return read.Failure;
        lock (_gate)
        {
            var kept = _writes.Find(keyspace, write.Key) switch
            {
                { Kind: WriteKind.Put } own => write with { TimeToLive = own.TimeToLive, ExpiresAt = own.ExpiresAt },
                null when read.Found => write.Expiring(read.ExpiresAt.GetValueOrDefault(), read.ReadTimestamp),
                _ => write,
            };
            return Keep(keyspace, kept, isOfCommit);
        }
    }

    /// <summary>
    /// Evaluates a condition in the snapshot with the transaction's own writes. An own write has no version, so a
    /// condition for a version fails.
    /// </summary>
    private async ValueTask<Failure?> EvaluateAsync(
        string keyspace,
        KeyWrite write,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        ReadResult? read = null;
        lock (_gate)
        {
            if (_writes.Find(keyspace, write.Key) is { } own)
                read = OwnWrite(own);
        }

        read ??= After(await _reads.ReadAsync(keyspace, write.Key, ReadPurpose.Value, budget, cancellationToken));
        if (read.Failure is not null)
            return read.Failure;
        return WriteRules.Holds(write.Condition, read.Found, read.Version)
            ? null
            : Failure.NotApplied(
                ErrorCode.VersionMismatch,
                read.Found ? $"the key has version {read.Version}" : "the key does not exist"
            ) with
            {
                CurrentVersion = read.Version,
            };
    }

    private async ValueTask<(IKeyspaceRoutes? Routes, Failure? Failure)> FindAsync(
        string keyspace,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var (routes, failure) = await _context.FindKeyspaceAsync(keyspace, budget.Left, cancellationToken);
        if (routes is null)
            return (null, failure);
        if (_options.Isolation is null && routes.Keyspace.DefaultIsolation == IsolationLevel.Serializable)
            _validates = true;
        if (!IsSameKeyspace(routes.Keyspace))
        {
            var renewed = Failure.NotApplied(
                ErrorCode.SnapshotTooOld,
                $"keyspace '{keyspace}' was deleted and created again since the transaction first used it"
            );
            return (null, renewed with { GcThreshold = routes.Keyspace.CreatedAt });
        }

        return routes.Keyspace.Family == KeyspaceFamily.Strong
            ? (routes, null)
            : (
                null,
                Failure.NotApplied(
                    ErrorCode.UnsupportedForFamily,
                    $"keyspace '{keyspace}' is eventual and has no transactions"
                )
            );
    }

    /// <summary>
    /// Whether this is the same keyspace that the transaction has used before, and not a new one with its name.
    /// Keyspaces of earlier versions may lack the time of their creation; they count as the same.
    /// </summary>
    private bool IsSameKeyspace(KeyspaceDescriptor keyspace)
    {
        lock (_gate)
        {
            if (_keyspaces.TryGetValue(keyspace.Name, out var createdAt))
                return createdAt == keyspace.CreatedAt || createdAt.IsZero || keyspace.CreatedAt.IsZero;
            _keyspaces.Add(keyspace.Name, keyspace.CreatedAt);
            return true;
        }
    }

    /// <summary>Aborts the transaction if its snapshot is lost.</summary>
    private T After<T>(T result)
        where T : IFailable<T>
    {
        if (result.Failure is not null && _reads.Lost is { } lost)
        {
            lock (_gate)
            {
                if (_outcome.Status == TransactionStatus.Active)
                    Abort(lost);
            }
        }

        return result;
    }

    /// <summary>Records that the transaction is in use.</summary>
    private Failure? Use()
    {
        ExpireIfDue();
        lock (_gate)
        {
            _lastUse = _context.Time.GetTimestamp();
            return CheckActive();
        }
    }

    private Failure? CheckActive() => _outcome.ToRefusal(Id);

    private void Abort(Failure why)
    {
        _outcome = CommitOutcome.Aborted(why);
        _writes.Clear();
    }

    private Failure Expired(string why) =>
        Failure.NotApplied(ErrorCode.TransactionExpired, $"transaction {Id} {why} and was rolled back");

    private static Failure Invalid(string detail) => Failure.NotApplied(ErrorCode.InvalidRequest, detail);
}
