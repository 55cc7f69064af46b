using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Serves reads at the leader, always from a snapshot. A read without a timestamp is linearizable: it sees everything
/// that was acknowledged. Its timestamp is below everything that is still being committed, so reading again at that
/// timestamp gives the same result.
/// <para>
/// A read must not miss intents that may commit below its snapshot, so it waits for their decision. A transaction must
/// also not miss versions slightly above its snapshot that may have been acknowledged before it began, by a node whose
/// clock is ahead. It is told about them instead of getting an answer. See docs/protocols/transactions.md, "Reading".
/// </para>
/// The async methods and <see cref="TryRead"/> may be called on any thread, without the replica's gate. All others are
/// called with the gate.
/// </summary>
internal sealed class LeaderReader(Leadership leadership, ProposalQueue proposals, UnfinishedTransactions unfinished)
{
    private readonly RangeReplica _replica = leadership.Replica;
    private readonly RangeDescriptor _descriptor = leadership.Descriptor;
    private readonly ServedBy _servedBy = leadership.ServedBy;

    // Every snapshot that a transaction reads is recorded here before the answer, and garbage collection stays below
    // it. Guarded by the gate.
    private readonly ReadProtection _protection = new(
        leadership.Options.Time,
        leadership.Replica.Options.Capacity.ProtectionScale
    );

    /// <summary>The oldest snapshot that a running transaction may still use; null if there is none.</summary>
    public Timestamp? OldestSnapshot
    {
        get
        {
            Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
            return _protection.Oldest;
        }
    }

    /// <summary>Reads a key if that is possible without waiting.</summary>
    /// <returns>Null if the read would have to wait, even for the gate, or would fail. It then has no effect.</returns>
    public ReadResult? TryRead(RangeRead request)
    {
        if (!_replica.Gate.TryEnter())
            return null;
        try
        {
            if (IsPending(request.AsOf) || TryChooseSnapshot(request.AsOf, out var at, out _) is not null)
                return null;
            if (Check(request, at) is not null || FindWriter(request, at) is not null)
                return null;
            if (
                TryGet(request, at, fetched: null, out _) is not { } result
                || !leadership.Log!.MayAnswer(result.ReadTimestamp)
                || CheckExpiry(request, result) is not null
            )
                return null;
            leadership.Requests.Count(request.Key);
            return result;
        }
        finally
        {
            _replica.Gate.Exit();
        }
    }

    /// <summary>See <see cref="IKeyRange.ReadAsync"/>.</summary>
    public async ValueTask<ReadResult> ReadAsync(RangeRead request)
    {
        var deadline = leadership.IntentDeadline();
        FetchedAnswers? fetched = null;
        Timestamp? arrived = null;
        while (true)
        {
            Task ready;
            ReadResult? result = null;
            LayerQuery? missing = null;
            lock (_replica.Gate)
            {
                if (fetched is null)
                    leadership.Requests.Count(request.Key);
                if (TryChooseSnapshot(request.AsOf, out var at, out ready, request.Key) is { } failure)
                    return ReadResult.Failed(failure);
                if (Check(request, at) is { } refused)
                    return ReadResult.Failed(refused);
                arrived ??= _replica.Clock.Last;
                if (ready.IsCompleted && FindWriter(request, at) is { } writer)
                {
                    // A busy key always has an intent. One that came after this get was not acknowledged before it.
                    if (writer.Prepared > arrived || (request.AsOf.IsZero && TransactionFaults.ReadBelowEarlierIntent))
                        at = at < writer.Prepared ? at : writer.Prepared.Previous;
                    else if (FindDecided(request) is { } decided)
                        result = decided;
                    else if (unfinished.BeginWait(writer, deadline, out ready) is { } inTheWay)
                        return ReadResult.Failed(inTheWay);
                }

                if (ready.IsCompleted)
                    result ??= TryGet(request, at, fetched, out missing);
                if (CheckExpiry(request, result) is { } expired)
                    return ReadResult.Failed(expired);
            }

            if (missing is not null && await _replica.FetchAsync(fetched ??= new(), [missing]) is { } unread)
                return ReadResult.Failed(unread);
            if (result is null)
                await ready;
            else if (leadership.Log!.MayAnswer(result.ReadTimestamp))
                return result;
            else if (await leadership.ConfirmEpochAsync() is { } unconfirmed)
                return ReadResult.Failed(unconfirmed);
            else if (leadership.Log.IsReadable(result.ReadTimestamp))
                return result;
        }
    }

    /// <summary>See <see cref="IKeyRange.ScanAsync"/>.</summary>
    public async ValueTask<ScanResult> ScanAsync(RangeScan request)
    {
        var page = new ScanPage(
            request,
            _descriptor,
            leadership.Options.Partitioning,
            _replica.Options.Capacity,
            leadership.Options.Time
        );
        var deadline = leadership.IntentDeadline();
        var (at, arrived, uncertain) = (request.AsOf, Timestamp.Zero, Timestamp.Zero);
        (ExpiredKeySearch Search, string Reason)? stuck = null;
        await using var walk = new SlicedWalk(_replica, page.SlicesAtOnce);
        while (true)
        {
            await walk.NextTurnAsync();
            Task ready;
            var isMore = true;
            lock (_replica.Gate)
            {
                if (arrived.IsZero)
                    leadership.Requests.Count(request.Start);
                if (TryChooseSnapshot(at, out var chosen, out ready) is { } failure)
                    return ScanResult.Failed(failure);
                if (request.Generation != _descriptor.Generation)
                    return ScanResult.Failed(leadership.Moved());
                if (TakenKeys.CheckPast(_descriptor, page.Start, chosen) is { } tooOld)
                    return ScanResult.Failed(tooOld);
                if (arrived.IsZero)
                    arrived = chosen;
                if (at.IsZero)
                    stuck = MayShowExpiredKeys(out var why) ? (new(page, chosen, _replica.Clock.Now()), why) : null;
                if (
                    ready.IsCompleted
                    && FindIntent(page.Start, page.End, IntentsUpTo(at.IsZero ? arrived : at, request.Reader))
                        is { } writer
                )
                {
                    if (unfinished.BeginWait(writer, deadline, out ready) is { } inTheWay)
                        return ScanResult.Failed(inTheWay);
                }
                else if (ready.IsCompleted && at.IsZero && FindIntent(page.Start, page.End, chosen) is not null)
                {
                    // All intents from the time of the scan's arrival are decided, with commits below this timestamp.
                    // Wait once for those prepared since.
                    at = chosen;
                }
                else if (ready.IsCompleted)
                {
                    at = chosen;
                    var window = NoteReader(request.Reader, at);
                    page.BeginSlice(walk, at, versions =>
                        isMore = ScanSlice(versions, page, at, window, ref uncertain)
                    );
                }
            }

            if (await walk.EndAsync() is { } unread)
                return ScanResult.Failed(unread);
            if (!isMore)
                break;

            await ready;
        }

        if (stuck is var (search, reason) && await CheckExpiriesAsync(request, at, walk, search, reason) is { } expired)
            return ScanResult.Failed(expired);
        if (await leadership.ConfirmReadAsync(at) is { } unconfirmed)
            return ScanResult.Failed(unconfirmed);
        var clock = request.Reader is null ? Timestamp.Zero : _replica.Clock.Last;
        return uncertain.IsZero
            ? new ScanResult
            {
                Items = page.Items,
                Counted = page.Counted,
                ResumeKey = page.ResumeKey,
                Figures = page.Figures,
                Digest = page.ToDigest(),
                ReadTimestamp = at,
                ServedBy = _servedBy,
                Clock = clock,
            }
            : new ScanResult
            {
                UncertainAt = uncertain,
                ReadTimestamp = at,
                ServedBy = _servedBy,
                Clock = clock,
            };
    }

    /// <summary>See <see cref="IKeyRange.HistoryAsync"/>.</summary>
    public async ValueTask<HistoryResult> HistoryAsync(RangeHistory request)
    {
        var limit = request.Limit is > 0 and < KeyLimits.MaxHistoryVersions
            ? request.Limit
            : KeyLimits.MaxHistoryVersions;
        var upTo = request.Before.IsZero ? Timestamp.Max : request.Before.Previous;
        var deadline = leadership.IntentDeadline();
        var versions = new List<MvccVersion>();
        Timestamp threshold;
        Timestamp? arrived = null;
        await using var walk = new SlicedWalk(_replica);
        while (true)
        {
            Task resolved;
            lock (_replica.Gate)
            {
                leadership.Requests.Count(request.Key);
                if (Check(request) is { } refused)
                    return HistoryResult.Failed(refused);

                // An intent from before this request may be acknowledged already.
                arrived ??= _replica.Clock.Last;
                if (
                    FindIntent(request.Key, upTo) is not { } writer
                    || writer.Prepared > arrived
                    || TransactionFaults.HistoryPastIntent
                )
                {
                    threshold = ThresholdOf(request.Key.Span);
                    walk.Begin(all => all.History(request.Key.Span, upTo, limit + 1, versions, changesOnly: true));
                    break;
                }

                if (unfinished.BeginWait(writer, deadline, out resolved) is { } inTheWay)
                    return HistoryResult.Failed(inTheWay);
            }

            await resolved;
        }

        if (await walk.EndAsync() is { } unread)
            return HistoryResult.Failed(unread);
        var hasMore = HistoryPage.Cut(versions, limit);
        if (!leadership.Log!.IsSurelyLeader && await leadership.ConfirmEpochAsync() is { } unconfirmed)
            return HistoryResult.Failed(unconfirmed);
        var items = versions.ConvertAll(version =>
        {
            var (contentType, value) = version.IsTombstone ? ("", default) : StoredValue.Read(version.Value);
            return new HistoryItem(version.Timestamp, version.IsTombstone, version.ExpiresAt, contentType, value)
            {
                Writer = StoredValue.ReadWriter(version.Value.Span),
                LeaseDigest = StoredValue.ReadLease(version.Value.Span),
            };
        });
        return new HistoryResult
        {
            Versions = items,
            GcThreshold = threshold,
            ServedBy = _servedBy,
            HasMore = hasMore,
        };
    }

    /// <summary>See <see cref="IKeyRange.ExportAsync"/>.</summary>
    public async ValueTask<ExportPage> ExportAsync(RangeExport request)
    {
        var deadline = leadership.IntentDeadline();
        var rows = new List<MvccRow>();
        ExportPage? page = null;
        await using var walk = new SlicedWalk(_replica, slicesAtOnce: 0); // each page is a slice of a long export
        while (page is null)
        {
            await walk.NextTurnAsync();
            Task ready;
            lock (_replica.Gate)
            {
                leadership.Requests.Count();
                if (
                    (
                        TryChooseSnapshot(request.UpTo, out _, out ready)
                        ?? leadership.CheckServing(request.Generation)
                        ?? TakenKeys.CheckPast(_descriptor, request.Key, request.UpTo)
                    ) is
                    { } refused
                )
                    return ExportPage.Failed(refused);
                var isCommitted = ready.IsCompleted;
                if (isCommitted && FindIntent(request.Key, _descriptor.End, request.UpTo) is { } writer)
                {
                    if (unfinished.BeginWait(writer, deadline, out ready) is { } inTheWay)
                        return ExportPage.Failed(inTheWay);
                }
                else if (isCommitted)
                {
                    var threshold = ThresholdOf(request.Key);
                    walk.Begin(versions =>
                    {
                        var next = versions.Export(request, _descriptor.End, VersionBlock.TargetBytes, rows);
                        page = new()
                        {
                            NextKey = next?.Key ?? _descriptor.End,
                            NextVersion = next?.Timestamp ?? Timestamp.Max,
                            GcThreshold = threshold,
                        };
                    });
                }
            }

            if (await walk.EndAsync() is { } unread)
                return ExportPage.Failed(unread);

            await ready;
        }

        return await leadership.ConfirmReadAsync(request.UpTo) is { } unconfirmed
            ? ExportPage.Failed(unconfirmed)
            : page with
            {
                Versions = VersionBlock.Encode(rows),
            };
    }

    /// <summary>See <see cref="IKeyRange.RefreshAsync"/>.</summary>
    public async ValueTask<Failure?> RefreshAsync(RangeRefresh request)
    {
        var failure = await leadership.ReadAsync(
            deadline => TryRefresh(request, deadline),
            () => TransactionConflicts.Queries(request.Keys, request.Intervals, request.After, request.UpTo)
        );
        return failure ?? await leadership.ConfirmReadAsync(request.UpTo);
    }

    private Attempted<Failure?> TryRefresh(RangeRefresh request, long deadline)
    {
        leadership.Requests.Count();
        if ((TryChooseSnapshot(request.UpTo, out _, out var ready) ?? Check(request)) is { } refused)
            return refused;
        if (!ready.IsCompleted)
            return Attempted<Failure?>.After(ready);
        if (FindIntent(request) is { } writer)
            return unfinished.WaitFor<Failure?>(writer, deadline);
        return FindChanged(request);
    }

    /// <summary>
    /// A read of the present stays below the oldest uncommitted record. If full followers refuse that record, the
    /// moment stands still, perhaps for hours.
    /// </summary>
    private bool MayShowExpiredKeys([NotNullWhen(true)] out string? reason) =>
        (reason = proposals.StuckReason) is not null && _replica.Store.HasExpiringVersions;

    /// <summary>Refuses a read of the present that has found a key which has expired since its snapshot.</summary>
    private Failure? CheckExpiry(RangeRead request, ReadResult? read) =>
        read is { Found: true, ExpiresAt.IsZero: false }
        && request.AsOf.IsZero
        && MayShowExpiredKeys(out var reason)
        && read.ExpiresAt <= _replica.Clock.Now()
            ? leadership.FullDisk(reason)
            : null;

    /// <summary>The same for a scan.</summary>
    private async ValueTask<Failure?> CheckExpiriesAsync(
        RangeScan request,
        Timestamp at,
        SlicedWalk walk,
        ExpiredKeySearch search,
        string reason
    )
    {
        while (!search.HasEnded)
        {
            await walk.NextTurnAsync();
            lock (_replica.Gate)
            {
                if ((TryChooseSnapshot(at, out _, out _) ?? leadership.CheckServing(request.Generation)) is { } refused)
                    return refused;
                walk.Begin(versions => search.ReadSlice(versions, _replica.Options.Capacity.SliceRows));
            }

            if (await walk.EndAsync() is { } unread)
                return unread;
        }

        return search.HasFound ? leadership.FullDisk(reason) : null;
    }

    /// <summary>
    /// Chooses the timestamp to read. Afterwards no new commit can get a timestamp at or below <paramref name="at"/>.
    /// <paramref name="ready"/> completes when none is being committed either, or none of <paramref name="key"/>.
    /// </summary>
    private Failure? TryChooseSnapshot(
        Timestamp asOf,
        out Timestamp at,
        out Task ready,
        ReadOnlyMemory<byte> key = default
    )
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        at = asOf;
        ready = Task.CompletedTask;
        if (leadership.CheckKeys() is { } refusal)
            return refusal;
        if (asOf.IsZero)
        {
            at = proposals.OldestRecord is { } oldest ? oldest.Previous : _replica.Clock.Now();
            return null;
        }

        if (!_replica.Store.CanReadAt(asOf))
            return RangeFailures.TooOld(asOf, _replica.Store);
        if (!TransactionFaults.NoWatermark && !_replica.Clock.TryReceive(asOf))
            return RangeFailures.Invalid($"{asOf} is too far ahead of this node's clock");
        if (!IsPending(asOf) || !(key.IsEmpty || proposals.MayChange(key)))
            return null;
        if (proposals.StuckReason is { } stuck)
            return leadership.FullDisk(stuck);
        ready = proposals.WhenCommitted();
        return null;
    }

    /// <summary>
    /// Returns the value of an intent whose commit within the snapshot is enqueued; otherwise null. The key has no
    /// newer version, so none is uncertain.
    /// </summary>
    private ReadResult? FindDecided(RangeRead request)
    {
        if (
            !proposals.Overlay.TryGet(request.Key, out var entry)
            || entry is not { IsDecided: true, IsTombstone: false, ExpiresAt.IsZero: true }
            || entry.Timestamp > request.AsOf
        )
            return null;
        NoteReader(request.Reader, request.AsOf);
        return new()
        {
            Found = true,
            Version = entry.Timestamp,
            ContentType = entry.Write.ContentType,
            Value = request.OmitsValue ? default : entry.Write.Value,
            LeaseDigest = entry.Write.LeaseDigest,
            ExpiresAt = entry.ExpiresAt,
            ReadTimestamp = request.AsOf,
            ServedBy = _servedBy,
            Clock = request.Reader is null ? Timestamp.Zero : _replica.Clock.Last,
        };
    }

    private Failure? Check(RangeRead request, Timestamp at) =>
        request.Generation == _descriptor.Generation && _descriptor.Contains(request.Key.Span)
            ? TakenKeys.CheckPast(_descriptor, request.Key.Span, at)
            : leadership.Moved();

    private Timestamp ThresholdOf(ReadOnlySpan<byte> lowest) =>
        Timestamp.Later(_replica.Store.GcThreshold, TakenKeys.ThresholdOf(_descriptor, lowest));

    /// <summary>Whether a record at or below a snapshot is still being committed.</summary>
    private bool IsPending(Timestamp asOf) => !asOf.IsZero && proposals.OldestRecord is { } pending && pending <= asOf;

    /// <returns>Null if <paramref name="missing"/> must be fetched first.</returns>
    private ReadResult? TryGet(RangeRead request, Timestamp at, FetchedAnswers? fetched, out LayerQuery? missing)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        using var scope = _replica.Store.Using(fetched);
        var result = request.Reader is { } reader
            ? TryGetFor(reader, request.Key, at, out missing)
            : SnapshotReading.TryGet(_replica.Store, request.Key, at, _servedBy, out missing);
        return request.OmitsValue && result is not null ? result with { Value = default } : result;
    }

    private ReadResult? TryGetFor(
        TransactionReader reader,
        ReadOnlyMemory<byte> key,
        Timestamp at,
        out LayerQuery? missing
    )
    {
        missing = null;
        var uncertain = Timestamp.Zero;
        try
        {
            if (NoteReader(reader, at) is var (limit, highest))
            {
                foreach (var version in _replica.Store.ChangesOf(key, at, highest, int.MaxValue))
                    uncertain = Timestamp.Later(uncertain, UncertainAt(version, limit));
            }
        }
        catch (FetchNeededException needed)
        {
            missing = needed.Queries[0];
            return null;
        }

        var result = uncertain.IsZero
            ? SnapshotReading.TryGet(_replica.Store, key, at, _servedBy, out missing)
            : new ReadResult
            {
                UncertainAt = uncertain,
                ReadTimestamp = at,
                ServedBy = _servedBy,
            };
        return result is null ? null : result with { Clock = _replica.Clock.Last };
    }

    /// <summary>
    /// Protects a transaction's snapshot, and returns the bounds of its uncertainty; null if it has none.
    /// </summary>
    private (Timestamp Limit, Timestamp Highest)? NoteReader(TransactionReader? reader, Timestamp at)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (reader is null)
            return null;
        _protection.Note(at);
        return UncertainUpTo(reader) is { IsZero: false } limit ? (limit, HighestUncertain(reader)) : null;
    }

    /// <returns>Whether another slice is needed.</returns>
    private static bool ScanSlice(
        IVersionWalks versions,
        ScanPage page,
        Timestamp at,
        (Timestamp Limit, Timestamp Highest)? window,
        ref Timestamp uncertain
    )
    {
        var (start, end) = (page.Start, page.End);
        var isMore = page.ReadSlice(versions, at);
        if (window is not var (limit, highest))
            return isMore;

        // Check only the rows of this page. The next page checks the rest.
        if (page.ResumeKey is { } resume)
            (start, end) = page.Request.Reverse ? (resume, end) : (start, resume);
        foreach (var row in versions.Between(start, end, at, highest, int.MaxValue, withOrigins: true))
            uncertain = Timestamp.Later(uncertain, UncertainAt(row.Version, limit));
        return isMore;
    }

    /// <summary>
    /// Returns the highest prepare timestamp of the intents that a read must respect. Such an intent may become a
    /// version in the snapshot, or may already be acknowledged. Intents that are not applied yet do not matter, because
    /// no coordinator knows yet that they are prepared.
    /// </summary>
    private Timestamp IntentsUpTo(Timestamp at, TransactionReader? reader) =>
        reader is null ? at : Timestamp.Later(at, UncertainUpTo(reader));

    /// <summary>
    /// Returns the reading of the local clock up to which a version may have been acknowledged before the transaction
    /// began. After the transaction's first contact with this node it is the reading from that time. But it is not
    /// below the beginning of this leadership, because the timestamps of earlier versions are from another clock.
    /// </summary>
    private Timestamp UncertainUpTo(TransactionReader reader)
    {
        if (TransactionFaults.SkipUncertainty)
            return Timestamp.Zero;
        foreach (var observed in reader.Observed)
        {
            if (observed.Node == leadership.Options.Node)
            {
                var limit = Timestamp.Later(observed.Clock, leadership.Began);
                return limit < HighestUncertain(reader) ? limit : HighestUncertain(reader);
            }
        }

        return HighestUncertain(reader);
    }

    /// <summary>
    /// Returns the highest timestamp that may have been acknowledged before the transaction began. It is at most the
    /// maximum offset above the snapshot, unless this node's timestamps may be further ahead than others.
    /// </summary>
    private Timestamp HighestUncertain(TransactionReader reader) =>
        !reader.UncertainUntil.IsZero && _replica.Clock.IsApart ? Timestamp.Max : reader.UncertainUntil;

    /// <summary>
    /// Returns the version's timestamp if it was written before the limit of the local clock, otherwise zero.
    /// </summary>
    private static Timestamp UncertainAt(MvccVersion version, Timestamp limit)
    {
        var prepared = StoredValue.ReadOrigin(version.Value.Span)?.Prepared ?? Timestamp.Zero;
        return (prepared.IsZero ? version.Timestamp : prepared) <= limit ? version.Timestamp : Timestamp.Zero;
    }

    /// <summary>Returns an undecided transaction that may write the key below the snapshot.</summary>
    private PreparedTransaction? FindWriter(RangeRead request, Timestamp at) =>
        FindIntent(request.Key, request.AsOf.IsZero ? Timestamp.Max : IntentsUpTo(at, request.Reader));

    private PreparedTransaction? FindIntent(ReadOnlyMemory<byte> key, Timestamp upTo)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return
            _replica.Transactions.Prepared.Count > 0
            && _replica.Transactions.Prepared.WriterOf(key) is { } writer
            && writer.Prepared <= upTo
            && !TransactionFaults.ReadPastIntent
            ? writer
            : null;
    }

    private PreparedTransaction? FindIntent(byte[] start, byte[]? end, Timestamp upTo)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (_replica.Transactions.Prepared.Count == 0 || TransactionFaults.ReadPastIntent)
            return null;
        foreach (
            var (_, writer) in _replica.Transactions.Prepared.WritersIn(
                start,
                end is null ? null : (ReadOnlyMemory<byte>?)end
            )
        )
        {
            if (writer.Prepared <= upTo)
                return writer;
        }

        return null;
    }

    private PreparedTransaction? FindIntent(RangeRefresh request)
    {
        foreach (var key in request.Keys)
        {
            if (FindIntent(key, request.UpTo) is { } writer)
                return writer;
        }

        foreach (var interval in request.Intervals)
        {
            if (FindIntent(interval.Start, interval.End, request.UpTo) is { } writer)
                return writer;
        }

        return null;
    }

    private Failure? Check(RangeHistory request)
    {
        if (leadership.CheckServing(request.Generation) is { } refused)
            return refused;
        if (!_descriptor.Contains(request.Key.Span))
            return leadership.Moved();
        var threshold = ThresholdOf(request.Key.Span);
        if (request.Before.IsZero || request.Before > threshold)
            return null;
        var removed = $"the versions before {request.Before} have been removed";
        return Failure.NotApplied(ErrorCode.SnapshotTooOld, removed) with { GcThreshold = threshold };
    }

    private Failure? Check(RangeRefresh request)
    {
        if (request.Generation != _descriptor.Generation)
            return leadership.Moved();
        if (TransactionConflicts.FindOutside(_descriptor, request.Keys, request.Intervals) is { } divided)
            return divided;
        if (request.Keys.Length + request.Intervals.Length > TransactionLimits.MaxReads)
            return RangeFailures.TooLarge(
                $"{request.Keys.Length + request.Intervals.Length} reads; the limit is {TransactionLimits.MaxReads}"
            );
        return _replica.Store.CanReadAt(request.After)
            ? TakenKeys.CheckPast(_descriptor, request.Keys, request.Intervals, request.After)
            : RangeFailures.TooOld(request.After, _replica.Store);
    }

    private Failure? FindChanged(RangeRefresh request)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        _protection.Note(request.After);
        var changed = new List<ReadOnlyMemory<byte>>();
        foreach (var key in request.Keys)
        {
            if (changed.Count == TransactionConflicts.MaxKeys)
                break;
            if (_replica.Store.HasChanged(key, request.After, request.UpTo))
                changed.Add(key);
        }

        foreach (var interval in request.Intervals)
        {
            var rows = _replica.Store.Between(
                interval.Start,
                interval.End,
                request.After,
                request.UpTo,
                TransactionConflicts.MaxKeys
            );
            changed.AddRange(rows.Select(row => row.Key));
        }

        return changed.Count == 0
            ? null
            : TransactionConflicts.Refuse(
                ConflictReason.Snapshot,
                "another commit changed what the transaction has read",
                changed
            );
    }
}
