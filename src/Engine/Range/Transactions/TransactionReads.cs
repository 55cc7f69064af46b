using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The snapshot and the reads of one transaction. If a range has a newer version that may have been acknowledged before
/// the transaction began, it answers with that version's timestamp instead of a value. The snapshot then moves up to
/// it. If the transaction has already read something, all ranges must first confirm that nothing of it has changed in
/// between. If something has, the transaction is lost (<see cref="Lost"/>).
/// <para>
/// An answer counts only if the snapshot has not moved since the request. While it moves, nothing is added to the read
/// set, and reads that return meanwhile are repeated. Thread-safe. No lock is held during a call.
/// </para>
/// </summary>
internal sealed class TransactionReads
{
    private readonly CoordinatorContext _context;
    private readonly TransactionId _transaction;
    private readonly Timestamp _uncertainUntil;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Timestamp> _observed = [];
    private readonly ReadSet _set = new();
    private TransactionReader _reader;
    private Timestamp _readTimestamp;
    private TaskCompletionSource? _moving;
    private Failure? _lost;

    /// <param name="context">The node's context.</param>
    /// <param name="readTimestamp">The snapshot.</param>
    /// <param name="isNamed">
    /// Whether the client chose the snapshot. Then no version is uncertain, and the snapshot never moves.
    /// </param>
    public TransactionReads(
        CoordinatorContext context,
        TransactionId transaction,
        Timestamp readTimestamp,
        bool isNamed
    )
    {
        _context = context;
        _transaction = transaction;
        _readTimestamp = readTimestamp;
        _uncertainUntil = isNamed ? Timestamp.Zero : readTimestamp.Add(context.Clock.MaxOffset);
        if (!isNamed)
            _observed[context.Node] = readTimestamp;
        _reader = NewReader();
    }

    /// <summary>The present snapshot.</summary>
    public Timestamp ReadTimestamp
    {
        get
        {
            lock (_gate)
                return _readTimestamp;
        }
    }

    /// <summary>Why the snapshot is lost; null if it is not.</summary>
    public Failure? Lost
    {
        get
        {
            lock (_gate)
                return _lost;
        }
    }

    /// <summary>Whether there were more reads than the set can contain.</summary>
    public bool IsOverfull
    {
        get
        {
            lock (_gate)
                return !_set.IsComplete;
        }
    }

    public ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        ReadPurpose purpose,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            (at, reader) =>
                _context.Ranges.ReadAsync(
                    keyspace,
                    new RangeRead(key, at, Generation: 0)
                    {
                        Reader = reader,
                        OmitsValue = purpose == ReadPurpose.Write,
                    },
                    budget.Left,
                    cancellationToken
                ),
            result => new Answer(result.Failure, result.UncertainAt, result.Clock, result.ServedBy),
            _ => _set.Add(keyspace, key, purpose),
            budget,
            cancellationToken
        );

    /// <summary>Reads a page, and records the interval that it covers.</summary>
    public ValueTask<ScanResult> ScanAsync(
        string keyspace,
        RangeScan scan,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            (at, reader) =>
                _context.Ranges.ScanAsync(
                    keyspace,
                    scan with
                    {
                        AsOf = at,
                        Reader = reader,
                    },
                    budget.Left,
                    cancellationToken
                ),
            result => new Answer(result.Failure, result.UncertainAt, result.Clock, result.ServedBy),
            result => _set.Add(keyspace, Covered(scan, result.ResumeKey)),
            budget,
            cancellationToken
        );

    /// <summary>Returns the routing keys that a page covers.</summary>
    public static RoutingInterval Covered(RangeScan scan, byte[]? resumeKey) =>
        (scan.Reverse, resumeKey) switch
        {
            (_, null) => new RoutingInterval(scan.Start, scan.End),
            (false, _) => new RoutingInterval(scan.Start, resumeKey),
            (true, _) => new RoutingInterval(resumeKey, scan.End),
        };

    /// <summary>
    /// Ends all reads. Requests that are still running fail with <paramref name="why"/>. From now on the snapshot does
    /// not move.
    /// </summary>
    /// <returns>The reads by keyspace, or the reason why the snapshot is lost.</returns>
    public async Task<(IReadOnlyList<(string Keyspace, ReadSet.KeyspaceReads Reads)> Reads, Failure? Lost)> CloseAsync(
        Failure why
    )
    {
        Task moving;
        lock (_gate)
            moving = _moving?.Task ?? Task.CompletedTask;
        await moving;
        lock (_gate)
        {
            _lost ??= why;
            return (Everything(), ReferenceEquals(_lost, why) ? null : _lost);
        }
    }

    /// <summary>
    /// Returns all reads. Called only while the snapshot moves or after the end, when nothing is added.
    /// </summary>
    private IReadOnlyList<(string Keyspace, ReadSet.KeyspaceReads Reads)> Everything()
    {
        lock (_gate)
            return [.. _set.Keyspaces.Select(reads => (reads.Key, reads.Value))];
    }

    private async ValueTask<T> RunAsync<T>(
        Func<Timestamp, TransactionReader, ValueTask<T>> ask,
        Func<T, Answer> read,
        Action<T> take,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
        where T : IFailable<T>
    {
        while (true)
        {
            Timestamp at;
            TransactionReader reader;
            Task? moving;
            lock (_gate)
            {
                if (_lost is not null)
                    return T.Failed(_lost);
                (at, reader, moving) = (_readTimestamp, _reader, _moving?.Task);
            }

            if (budget.IsOver)
                return T.Failed(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        "the transaction's snapshot was still moving when the time was up; try again"
                    )
                );
            if (moving is not null)
            {
                await moving.WaitAsync(cancellationToken);
                continue;
            }

            var result = await ask(at, reader);
            var answer = read(result);
            lock (_gate)
            {
                Observe(answer);
                if (answer.Failure is not null)
                    return result;
                if (_lost is not null || _moving is not null || _readTimestamp != at)
                    continue;
                if (answer.UncertainAt.IsZero)
                {
                    take(result);
                    return result;
                }
            }

            if (answer.UncertainAt <= at)
                return T.Failed(
                    Failure.NotApplied(
                        ErrorCode.Internal,
                        $"a range reported an uncertain version at {answer.UncertainAt}, "
                            + $"which is not above the snapshot {at}"
                    )
                );
            if (await MoveAsync(at, answer.UncertainAt, budget, cancellationToken) is { } failure)
                return T.Failed(failure);
        }
    }

    /// <summary>Moves the snapshot up, unless it has already moved.</summary>
    /// <returns>Null if it has moved, otherwise the reason why it cannot.</returns>
    private async Task<Failure?> MoveAsync(
        Timestamp from,
        Timestamp to,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        TaskCompletionSource moving;
        lock (_gate)
        {
            if (_moving is not null || _readTimestamp != from)
                return null; // another read is moving it; the caller tries again
            if (_set.IsEmpty || CoordinatorFaults.SkipRefresh)
            {
                _readTimestamp = to;
                return null;
            }

            if (!_set.IsComplete)
                return _lost = Failure.NotApplied(
                    ErrorCode.TransactionConflict,
                    "a newer version was found, and the transaction has read too much to check all of it again"
                ) with
                {
                    Conflict = ConflictReason.Snapshot,
                };
            _moving = moving = new TaskCompletionSource();
        }

        var failure = Failure.NotApplied(ErrorCode.Internal, "checking the earlier reads failed");
        try
        {
            failure = await RefreshAsync(from, to, budget, cancellationToken);
            if (DistributedCommit.IsDividedAnew(failure))
                // A range was split: now the reads are sorted by the new ranges.
                failure = await RefreshAsync(from, to, budget, cancellationToken);
            return failure;
        }
        finally
        {
            lock (_gate)
            {
                if (failure is null)
                    _readTimestamp = to;
                else if (failure.Code == ErrorCode.TransactionConflict)
                    _lost ??= failure;
                _moving = null;
            }

            moving.SetResult();
        }
    }

    private async Task<Failure?> RefreshAsync(
        Timestamp after,
        Timestamp upTo,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var asked = new List<Task<Failure?>>();
        foreach (var (keyspace, reads) in Everything())
        {
            var (routes, missing) = await _context.FindKeyspaceAsync(keyspace, budget.Left, cancellationToken);
            if (routes is null)
                return missing;
            foreach (var (range, part) in RangeReads.Split(reads, routes, ReadPurpose.Write))
                asked.Add(
                    AskAsync(
                        routes,
                        range,
                        new RangeRefresh([.. part.Keys], [.. part.Intervals], after, upTo, Generation: 0)
                    )
                );
        }

        var failures = (await Task.WhenAll(asked)).OfType<Failure>().ToList();
        return failures.Find(failure => failure.Code == ErrorCode.TransactionConflict) ?? failures.FirstOrDefault();

        async Task<Failure?> AskAsync(IKeyspaceRoutes routes, RangeId range, RangeRefresh request) =>
            await _context.Ranges.RefreshAsync(range, request, budget.Left, cancellationToken) is { } failure
                ? ConflictKeys.ToUser(failure, routes.Keyspace)
                : null;
    }

    /// <summary>
    /// Records the first known clock of a node. Everything that the node writes later by its own clock came after the
    /// transaction's beginning. If two first answers arrive together, the lower one counts.
    /// </summary>
    private void Observe(Answer answer)
    {
        if (_uncertainUntil.IsZero || answer.Clock.IsZero || answer.ServedBy is not { Node: var node })
            return;
        if (_observed.TryGetValue(node, out var known) && known <= answer.Clock)
            return;
        _observed[node] = answer.Clock;
        _reader = NewReader();
    }

    private TransactionReader NewReader() =>
        new(
            _transaction,
            _uncertainUntil,
            [.. _observed.Select(observed => new ObservedClock(observed.Key, observed.Value))]
        );

    private readonly record struct Answer(Failure? Failure, Timestamp UncertainAt, Timestamp Clock, ServedBy? ServedBy);
}
