using System.Diagnostics.CodeAnalysis;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Routing;

/// <summary>
/// This node's view of the catalog. Placement and routing read it without waiting; whoever finds it too old asks for
/// a refresh, and all who ask at once share one. The node's store remembers where the catalog itself is.
/// </summary>
internal sealed class CatalogCache : ICatalog
{
    public const int DefaultMaxScannedRows = 200;

    private const int PageRows = KeyLimits.MaxScanLimit;

    /// <summary>
    /// How long one answer of the catalog may take. Its node may have stopped without a trace; the next attempt asks
    /// the leader of that time.
    /// </summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    public const string Superseded = "the catalog was recovered without this node; restart it";

    private static readonly Failure Silent = Failure.NotApplied(
        ErrorCode.Unavailable,
        "the catalog did not respond in time"
    );

    private static readonly WriteCondition NotExists = new(ConditionKind.NotExists, default);

    private readonly Lock _lock = new();
    private readonly ICatalogStore _store;
    private readonly LeaderRoutes _routes;
    private readonly HybridLogicalClock _clock;
    private readonly TimeProvider _time;
    private readonly ulong _sender;
    private readonly SharedRounds<CatalogSnapshot> _refreshes;
    private volatile CatalogSnapshot? _current;

    /// <summary>The rows that the last refresh read; null before the first.</summary>
    private CatalogRows? _rows;

    /// <summary>When the last refresh that succeeded began, as a timestamp of the time provider.</summary>
    private long _confirmedAt;

    public CatalogCache(
        ICatalogStore store,
        LeaderRoutes routes,
        INodes nodes,
        HybridLogicalClock clock,
        TimeProvider time,
        ILogger<RangeRouter> logger
    )
    {
        (_store, _routes, _clock, _time) = (store, routes, clock, time);
        Router = new RangeRouter(this, routes, nodes, time, logger);
        _sender = (ulong)nodes.Random.NextInt64();

        // A fetch may write to the disk, and its callers may hold locks. So it never begins on their threads.
        _refreshes = new(nodes.Scheduler, () => nodes.Scheduler.RunAsync(FetchAsync).Unwrap());
    }

    /// <summary>The node's router. It needs this view, and writes of the catalog need it.</summary>
    public RangeRouter Router { get; }

    /// <summary>A catalog of at most so many rows is read whole after each change.</summary>
    public int MaxScannedRows { get; init; } = DefaultMaxScannedRows;

    /// <summary>How long idempotency keys are guaranteed.</summary>
    public TimeSpan KeyGuarantee { get; init; } = IdempotencyBounds.Default.Guarantee;

    /// <summary>Where the catalog is.</summary>
    public RangeDescriptor MetaRange => _store.Location;

    public CatalogSnapshot? Current => _current;

    /// <summary>
    /// The newest failover in this node's first view. The node has never acted on a view from before it.
    /// </summary>
    public string? FailoverBeforeStart { get; private set; }

    /// <summary>
    /// Whether the view is of a catalog that a recovery has replaced. Their versions cannot be compared.
    /// </summary>
    public bool IsSuperseded => _current is { } current && IsBeforeRecovery(current);

    public TimeSpan Age => _current is null ? TimeSpan.MaxValue : _time.GetElapsedTime(Volatile.Read(ref _confirmedAt));

    public Failure? CutOffFailure => _routes.Finder.CheckReachable(MetaRange);

    public string? MissingVoters =>
        MetaRange is var range && CatalogRange.IsFormed(range)
            ? _routes.Finder.FindMissingVoters(range, snapshot: null)
            : null;

    public RangeDescriptor? Find(RangeId range) => range == RangeId.Meta ? MetaRange : _current?.FindRange(range);

    /// <remarks>If the clock's last timestamp is old, keys only count as lost for longer.</remarks>
    public Failure? FindLostKeys(string name) =>
        _current is { } view ? LostIdempotencyKeys.Find(view, name, _clock.Last.Add(-KeyGuarantee)) : null;

    /// <summary>Returns the id for a new write to any range; none while this node has no timestamps yet.</summary>
    public WriteId NewWriteId() => _clock.IsSettled ? new(_clock.Now(), _sender) : WriteId.None;

    /// <summary>A view that is at least as new as this call.</summary>
    /// <exception cref="GrainDbException">The catalog cannot be read, or does not exist yet.</exception>
    public Task<CatalogSnapshot> RefreshAsync(CancellationToken cancellationToken) =>
        _refreshes.NextAsync().WaitAsync(cancellationToken);

    /// <summary>
    /// Takes a copy of the catalog if it is newer than the view. For a node that cannot reach the catalog in other
    /// regions.
    /// </summary>
    /// <param name="snapshot">The copy, this node's or another one's.</param>
    /// <param name="age">How long ago the catalog confirmed it.</param>
    /// <param name="save">Stores the copy, before the node acts on it.</param>
    public void Adopt(CatalogSnapshot snapshot, TimeSpan age, Action save)
    {
        if (IsBeforeRecovery(snapshot) || snapshot.Version <= _current?.Version)
            return;
        save();
        lock (_lock)
        {
            if (snapshot.Version <= _current?.Version)
                return;
            Volatile.Write(
                ref _confirmedAt,
                _time.GetTimestamp() - (long)(age.TotalSeconds * _time.TimestampFrequency)
            );
            Show(snapshot);
        }

        _store.RememberLocation(snapshot);
    }

    /// <summary>Refreshes the view, if the catalog answers in time.</summary>
    /// <returns>Whether the view is at least as new as this call.</returns>
    public Task<bool> TryRefreshAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        this.TryRefreshAsync(timeout, _time, cancellationToken);

    /// <summary>
    /// Writes rows of the catalog, conditional on the catalog row of <paramref name="based"/>, then refreshes.
    /// </summary>
    /// <returns>False: somebody else changed the catalog first; refresh and decide again.</returns>
    /// <exception cref="GrainDbException">The write failed otherwise.</exception>
    public async Task<bool> TryChangeAsync(
        CatalogSnapshot based,
        CatalogRow catalog,
        IEnumerable<MetaChange> changes,
        CancellationToken cancellationToken
    ) => (await TryChangeAsync(based, catalog, changes, idempotency: null, cancellationToken)).IsDone;

    /// <summary>The same for a request that may be repeated: its stamp is stored with the rows.</summary>
    /// <exception cref="GrainDbException">
    /// The write failed otherwise, or the stamp's key belongs to another request.
    /// </exception>
    public Task<MetaChangeResult> TryChangeAsync(
        CatalogSnapshot based,
        CatalogRow catalog,
        IEnumerable<MetaChange> changes,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    )
    {
        var rows = changes.ToList();
        if (ClusterFormat.RaiseWith(based, catalog, rows) is { } raised)
            rows.Add(raised);
        var mayUseReserve = ReserveRules.MayUseReserve(based, catalog, rows);
        return TryWriteAsync(
            catalog,
            RequestRules.IfUnchanged(based),
            rows,
            idempotency,
            mayUseReserve,
            cancellationToken
        );
    }

    /// <summary>
    /// The answer of a request that took effect before, or null. It is asked by a write whose condition never holds,
    /// because the catalog row exists: stamps are looked up before conditions, so either the stamp answers or nothing
    /// happens.
    /// </summary>
    /// <exception cref="GrainDbException">
    /// The catalog cannot be asked, or the stamp's key belongs to another request.
    /// </exception>
    public async Task<ReadOnlyMemory<byte>?> FindRepeatedAsync(
        IdempotencyStamp idempotency,
        CancellationToken cancellationToken
    )
    {
        var snapshot = Current ?? await RefreshAsync(cancellationToken);
        return (
            await TryWriteAsync(snapshot.Catalog, NotExists, [], idempotency, mayUseReserve: false, cancellationToken)
        ).Repeated;
    }

    /// <summary>Creates the database: succeeds once in its life.</summary>
    public async Task<bool> TryCreateAsync(
        CatalogRow catalog,
        IEnumerable<MetaChange> changes,
        CancellationToken cancellationToken
    ) =>
        (
            await TryWriteAsync(catalog, NotExists, changes, idempotency: null, mayUseReserve: false, cancellationToken)
        ).IsDone;

    /// <summary>The operations of the catalog's leader.</summary>
    /// <exception cref="GrainDbException">Nothing is heard of it.</exception>
    private IKeyRange MetaLeader => _routes.Find(RangeId.Meta, MetaRange);

    private async Task<MetaChangeResult> TryWriteAsync(
        CatalogRow catalog,
        WriteCondition condition,
        IEnumerable<MetaChange> changes,
        IdempotencyStamp? idempotency,
        bool mayUseReserve,
        CancellationToken cancellationToken
    )
    {
        var writes = changes
            .Select(change => change.ToWrite())
            .Prepend(MetaChange.Put(MetaRows.CatalogKey, catalog).ToWrite() with { Condition = condition })
            .ToArray();
        var result = await Router.WriteCatalogAsync(
            writes,
            NewWriteId(),
            idempotency,
            mayUseReserve,
            cancellationToken
        );
        if (result.Failure is { Code: not ErrorCode.VersionMismatch } failure)
            throw Failed(failure);

        // The write is what it is, whether or not the new view can be fetched now.
        await RefreshAsync(cancellationToken).Quietly();
        return new(
            IsDone: result is { Failure: null, IsRepeated: false },
            result.IsRepeated ? result.Answer : default(ReadOnlyMemory<byte>?)
        );
    }

    /// <summary>
    /// A route to the catalog that is stale for a moment is no concern of the callers. Neither is a snapshot of it that
    /// a jump of the clocks has outdated.
    /// </summary>
    private static GrainDbException Failed(Failure failure) =>
        new(
            failure.Code is ErrorCode.RangeMoved or ErrorCode.SnapshotTooOld
                ? Failure.NotApplied(ErrorCode.Unavailable, failure.Detail) with
                {
                    RetryAfter = TimeSpan.FromSeconds(1),
                }
                : failure
        );

    /// <summary>
    /// A read that did not end in time, or failed otherwise, is a failure like any other to those who ask.
    /// </summary>
    private async Task<T> ReadAsync<T>(Func<IKeyRange, ValueTask<T>> read)
        where T : IFailable<T>
    {
        T result;
        try
        {
            result = await AskLeaderAsync(read).WaitAsync(CallTimeout, _time);
        }
        catch (Exception exception) when (_routes.ToFailure(exception, Silent) is { } unread)
        {
            throw new GrainDbException(unread);
        }

        return result.Failure is { } failure ? throw Failed(failure) : result;
    }

    private async Task<T> AskLeaderAsync<T>(Func<IKeyRange, ValueTask<T>> read)
    {
        try
        {
            return await read(MetaLeader);
        }
        catch (LeaderReplacedException)
        {
            return await read(MetaLeader);
        }
    }

    private async Task<CatalogSnapshot> FetchAsync()
    {
        if (!await _store.Admission)
            throw Failed(Failure.NotApplied(ErrorCode.Unavailable, "the node has not started"));
        if (IsSuperseded)
            throw Failed(Failure.NotApplied(ErrorCode.Unavailable, Superseded));
        var began = _time.GetTimestamp();
        var row = await ReadAsync(leader =>
            leader.ReadAsync(new RangeRead(MetaRows.Bytes(MetaRows.CatalogKey), Timestamp.Zero, MetaRange.Generation))
        );
        if (!row.Found)
            throw new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, "the database is not created yet"));
        if (
            _current is { } current
            && current.Version == row.Version
            && _rows is { } known
            && known.Version == current.Version
        )
        {
            Volatile.Write(ref _confirmedAt, began);
            Keep(current, known);
            _store.RememberLocation(current); // it may not have been saved
            return current;
        }

        var rows = await TryFollowAsync(row.Version) ?? CatalogRows.Of(await ReadAllAsync(row.ReadTimestamp));
        var snapshot = CatalogSnapshot.Of(rows.All);
        snapshot.ReuseRingsOf(_current);
        if (_current is null || snapshot.Version >= _current.Version)
        {
            _rows = rows;
            Keep(snapshot, rows); // first, so that no restart takes this node back behind what it has acted on
            lock (_lock)
                Show(snapshot.Version < _current?.Version ? _current : snapshot);
        }

        Volatile.Write(ref _confirmedAt, began);
        _store.RememberLocation(snapshot);
        return _current;
    }

    [MemberNotNull(nameof(_current))]
    private void Show(CatalogSnapshot snapshot)
    {
        if (_current is null && snapshot.Failovers is [.., var last])
            FailoverBeforeStart = last.Id;
        _current = snapshot;
    }

    private bool IsBeforeRecovery(CatalogSnapshot snapshot) =>
        snapshot.FindRange(RangeId.Meta)?.Generation < MetaRange.Generation;

    private void Keep(CatalogSnapshot snapshot, CatalogRows rows)
    {
        if (snapshot.Regions.Count > 1)
            _store.Save(snapshot.Version, rows.All.Select(row => row.Item));
    }

    /// <summary>
    /// Reads only the changes, up to a version or beyond. Else each change of a large catalog would cost every node
    /// all rows. Returns null if only a scan can tell, as after the garbage has been collected.
    /// </summary>
    private async Task<CatalogRows?> TryFollowAsync(Timestamp version)
    {
        if (_rows is not { } rows || rows.Count <= MaxScannedRows || rows.Version > version)
            return null;
        try
        {
            while (rows?.Version < version)
            {
                var request = new RangeChanges { After = rows.Version, Generation = MetaRange.Generation };
                var page = await ReadAsync(leader => leader.ChangesAsync(request, CancellationToken.None));
                rows = page.Changes.Count > 0 ? rows.After(page.Changes) : null;
            }

            return rows;
        }
        catch (GrainDbException exception) when (exception.Failure != Silent)
        {
            return null;
        }
    }

    private async Task<List<ScanItem>> ReadAllAsync(Timestamp at)
    {
        var rows = new List<ScanItem>();
        byte[]? resume = [];
        while (resume is not null)
        {
            var scan = new RangeScan(
                resume,
                End: null,
                at,
                PageRows,
                Reverse: false,
                KeysOnly: false,
                KeyLimits.MaxScanPageBytes,
                Filter: null,
                MetaRange.Generation
            );
            var page = await ReadAsync(leader => leader.ScanAsync(scan));
            rows.AddRange(page.Items);
            resume = page.ResumeKey;
        }

        return rows;
    }
}
