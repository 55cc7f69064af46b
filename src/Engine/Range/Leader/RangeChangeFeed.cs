using System.Diagnostics;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Reads the changes of a range: all versions after a timestamp, up to one below which no new version can appear. That
/// timestamp is the one that a read of the present gets, so it is at most milliseconds behind the clock. It is returned
/// only if a read at it could be answered, so the next leader begins above it. While there are readers, the leader
/// remembers the newest versions. For older ones it walks over all versions, in slices between other work. An
/// expiry at or below that timestamp is final too, because no commit can still replace its version in time.
/// <para>
/// Public members may be called on any thread, without the replica's gate. Of the internal members,
/// <see cref="TakeConcerned"/> and <see cref="Bound"/> require the gate, and the others must be called without it.
/// After a crash, readers continue with the next leader from their last position.
/// </para>
/// </summary>
internal sealed class RangeChangeFeed
{
    /// <summary>How long the newest versions are remembered after the last request.</summary>
    private static readonly TimeSpan RememberFor = TimeSpan.FromMinutes(1);

    private readonly Leadership _leadership;
    private readonly ProposalQueue _proposals;
    private readonly RangeReplica _replica;
    private readonly TimeProvider _time;
    private readonly ChangeWalks _walks;
    private readonly RangeDifferences _differences;

    // The replica's gate guards the following fields. A reader that finds no changes joins the watchers before it
    // leaves the gate, so it misses none.
    private readonly ChangeWatchers _watchers = new();

    // Each request of a feed renews its protection. Garbage collection stays below the versions that the feed has not
    // delivered.
    private readonly ChangeProtections _protections;

    // The store remembers its newest versions for at least RememberFor after this time.
    private long _askedAt;

    internal RangeChangeFeed(Leadership leadership, ProposalQueue proposals)
    {
        _leadership = leadership;
        _proposals = proposals;
        _walks = new(leadership);
        _differences = new(leadership, _walks);
        _replica = leadership.Replica;
        _time = leadership.Options.Time;
        _protections = new ChangeProtections(_time);
    }

    /// <summary>The number of requests that wait for a change.</summary>
    public int Watchers
    {
        get
        {
            lock (_replica.Gate)
                return _watchers.Count;
        }
    }

    /// <summary>See <see cref="IKeyRange.ChangesAsync"/>.</summary>
    /// <param name="cancellationToken">Ends the request.</param>
    public async ValueTask<RangeChangesResult> ReadAsync(RangeChanges request, CancellationToken cancellationToken)
    {
        var wait = request.Wait < ChangeLimits.MaxRangeWait ? request.Wait : ChangeLimits.MaxRangeWait;
        var until = _time.GetTimestamp() + (long)(wait.TotalSeconds * _time.TimestampFrequency);
        var interval = new ChangeInterval(request, _leadership.Descriptor, _leadership.Options.Partitioning);
        var after = request.After;
        var mayWait = wait > TimeSpan.Zero;
        var hasFilled = false;
        lock (_replica.Gate)
        {
            _leadership.Requests.Count();
            if (
                request.WantsFew
                && _leadership.Refusal is null
                && interval.FindDeletion(_replica.Store, after) is not null
            )
                return new() { Resolved = after };
        }

        if (request.Difference is not null)
            return await ReadDifferenceAsync(request, interval, until, cancellationToken);
        while (true)
        {
            ChangeSelection selection = null!;
            var (isRemembered, fills, hadNoIntents) = (false, false, false);
            ChangeWatchers.Watcher? watcher = null;
            Failure? Select()
            {
                if (Admit(request, interval, after) is { } refused)
                    return refused;
                hadNoIntents = _replica.Transactions.Prepared.Oldest is null;
                selection = interval.Select(after, Resolved());
                isRemembered = interval.TryAddRecent(_replica.Store, selection);
                if (isRemembered && !interval.TryAddExpiries(_replica.Store, selection))
                {
                    (selection, isRemembered) = (interval.Select(after, Resolved()), false);
                    fills =
                        !hasFilled
                        && _replica.Store.Table.RememberExpiries(selection, _replica.Options.Capacity.RecentChanges);
                }

                if (!mayWait || fills || (isRemembered && HasResult(selection, request)))
                    return null;

                // Begin to watch before leaving the gate, so that versions applied from now on are noticed.
                watcher = new(interval, selection.UpTo, request.AtLeast, until);
                return _watchers.TryAdd(watcher) ? null : TooManyWatchers();
            }

            if (await _leadership.ReadAsync<Failure?>(_ => Select()) is { } unselected)
                return RangeChangesResult.Failed(unselected);
            hasFilled = fills;
            if (fills)
            {
                await FillExpiriesAsync(isUrgent: request.IsOfIndexer);
                continue;
            }

            try
            {
                if (!isRemembered && await _walks.SelectAsync(interval, selection, cancellationToken) is { } failure)
                    return RangeChangesResult.Failed(failure);
                if (watcher is null || HasResult(selection, request))
                {
                    var changes = selection.ToList();
                    return
                        (
                            (request.WantsFew ? null : await _walks.FindPreviousAsync(changes, selection.After))
                            ?? await _leadership.ConfirmReadAsync(selection.UpTo)
                        )
                            is { } unconfirmed
                        ? RangeChangesResult.Failed(unconfirmed)
                        : new RangeChangesResult
                        {
                            Changes = changes.ConvertAll(ToChange),
                            Resolved = selection.Resolved,
                            HadNoIntents = hadNoIntents,
                            IsWhole = selection.IsWhole,
                        };
                }

                mayWait = await watcher.Task.WaitAsync(cancellationToken);
            }
            finally
            {
                if (watcher is not null)
                {
                    lock (_replica.Gate)
                        _watchers.Remove(watcher);
                }
            }

            after = Timestamp.Later(after, selection.UpTo); // there are no changes up to this timestamp
        }
    }

    /// <summary>
    /// Wakes requests whose keys have expired, ends those that have waited long enough, and stops remembering versions
    /// that no request needs.
    /// </summary>
    internal void Tick()
    {
        Debug.Assert(!_replica.Gate.IsHeldByCurrentThread);
        List<ChangeWatchers.Watcher>? overdue;
        List<ChangeWatchers.Watcher>? expired = null;
        lock (_replica.Gate)
        {
            var now = _time.GetTimestamp();
            overdue = _watchers.TakeOverdue(now);
            _walks.Tick();
            if (
                _watchers.Count > 0
                && _leadership.Refusal is null
                && _replica.IsLoaded
                && _replica.Store.HasExpiringVersions
            )
                expired = _watchers.TakeExpired(_replica.Store, Resolved());
            if (_watchers.Count == 0 && _replica.IsLoaded && _time.GetElapsedTime(_askedAt, now) >= RememberFor)
                _replica.Store.Table.ForgetRecent();
        }

        Wake(overdue, mayWait: false);
        Wake(expired, mayWait: true);
    }

    /// <summary>
    /// Removes the watchers that the last applied records concern. The caller must wake them without the gate.
    /// </summary>
    internal List<ChangeWatchers.Watcher>? TakeConcerned()
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (_watchers.Count == 0)
            return null;
        _leadership.Log!.Hurry(); // if these records prepared a transaction, the watchers wait for its decision
        return _watchers.TakeConcerned(_replica.Store, Resolved());
    }

    /// <summary>Wakes all watchers, so that they notice the end of the leadership.</summary>
    internal void WakeAll()
    {
        Debug.Assert(!_replica.Gate.IsHeldByCurrentThread);
        List<ChangeWatchers.Watcher>? all;
        lock (_replica.Gate)
            all = _watchers.TakeAll();
        Wake(all, mayWait: true);
    }

    /// <summary>Wakes watchers on another thread, so that they delay neither commits nor ticks.</summary>
    internal void Wake(List<ChangeWatchers.Watcher>? watchers, bool mayWait)
    {
        if (watchers is not null)
            _leadership.Options.Schedule(() => watchers.ForEach(watcher => watcher.TrySetResult(mayWait)));
    }

    /// <summary>Returns the highest GC threshold that the connected feeds allow.</summary>
    internal Timestamp Bound(Timestamp threshold)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return _protections.Bound(threshold);
    }

    private static bool HasResult(ChangeSelection selection, RangeChanges request) =>
        selection.Count > 0 || selection.UpTo >= request.AtLeast;

    /// <summary>Waits until the later snapshot of a difference is final, and looks for its keys in memory.</summary>
    private async ValueTask<RangeChangesResult> ReadDifferenceAsync(
        RangeChanges request,
        ChangeInterval interval,
        long until,
        CancellationToken cancellationToken
    )
    {
        var mayWait = request.Wait > TimeSpan.Zero;
        var hasFilled = false;
        while (true)
        {
            var resolved = Timestamp.Zero;
            var fills = false;
            ChangeSelection? recent = null;
            StaleKeys? passed = null;
            ChangeWatchers.Watcher? watcher = null;
            Failure? Select()
            {
                if (Admit(request, interval, request.After) is { } refused)
                    return refused;

                // Each step checks this, so that an index whose stale entries cannot be found any more is built anew.
                if (_walks.CheckReadable(RangeDifferences.OldestOf(request), interval) is { } compacted)
                    return compacted;
                resolved = Resolved();
                if (resolved < request.AtLeast)
                {
                    watcher = mayWait ? new(interval, seen: Timestamp.Max, request.AtLeast, until) : null;
                    return watcher is null || _watchers.TryAdd(watcher) ? null : TooManyWatchers();
                }

                if (request.Difference!.MayPass && request.After < request.AtLeast)
                    passed = interval.FindDeletion(_replica.Store, request.After);
                var selection = interval.SelectForDifference(_replica.Store);
                if (request.After == request.AtLeast || !interval.TryAddRecent(_replica.Store, selection))
                    return null;
                if (selection.IsWhole && !interval.TryAddExpiries(_replica.Store, selection))
                    fills =
                        !hasFilled
                        && _replica.Store.Table.RememberExpiries(selection, _replica.Options.Capacity.RecentChanges);
                else if (selection.IsWhole)
                    recent = selection;
                return null;
            }

            if (await _leadership.ReadAsync<Failure?>(_ => Select()) is { } unselected)
                return RangeChangesResult.Failed(unselected);
            if (fills)
            {
                await FillExpiriesAsync(isUrgent: true);
                hasFilled = true;
                continue;
            }

            if (resolved >= request.AtLeast)
                return await _differences.ReadAsync(request, interval, recent, passed);
            if (watcher is null)
                return await _leadership.ConfirmReadAsync(resolved) is { } unconfirmed
                    ? RangeChangesResult.Failed(unconfirmed)
                    : new() { Resolved = resolved };
            try
            {
                mayWait = await watcher.Task.WaitAsync(cancellationToken);
            }
            finally
            {
                lock (_replica.Gate)
                    _watchers.Remove(watcher);
            }
        }
    }

    /// <summary>
    /// Returns why a request is refused; null if it is not. Then it raises the clock to the requested timestamp, and
    /// has the store remember its newest versions.
    /// </summary>
    private Failure? Admit(RangeChanges request, ChangeInterval interval, Timestamp after)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (_leadership.CheckServing(request.Generation) is { } refused)
            return refused;
        if (request.MaxChanges < 1 || request.MaxBytes < 1)
            return RangeFailures.Invalid("maxChanges and maxBytes must be at least 1");
        if (_walks.CheckReadable(after, interval) is { } compacted)
            return compacted;
        var ahead = request.AtLeast == Timestamp.Max ? after : Timestamp.Later(after, request.AtLeast);
        if (!_replica.Clock.TryReceive(ahead))
            return RangeFailures.Invalid($"{ahead} is too far ahead of this node's clock");
        _protections.Renew(request.Feed, request.Hold);
        _askedAt = _time.GetTimestamp();
        _leadership.Log!.Hurry();
        _replica.Store.Table.RememberRecent(_replica.Clock.Now(), _replica.Options.Capacity.RecentChanges);
        return null;
    }

    /// <summary>
    /// Returns the timestamp up to which the applied versions are complete for good, provided that this leader is still
    /// valid. It is below every pending record and every intent, because the versions of a transaction appear at or
    /// above its prepare timestamp. An intent counts from its proposal until its resolution is applied.
    /// </summary>
    private Timestamp Resolved()
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        var resolved = _proposals.OldestRecord is { } pending ? pending.Previous : _replica.Clock.Now();
        return
            _replica.Transactions.Prepared.Oldest is { } prepared
            && prepared <= resolved
            && !TransactionFaults.FeedPastIntent
            ? prepared.Previous
            : resolved;
    }

    /// <summary>All requests that need the next expiries share this walk, so none depends on another.</summary>
    private async ValueTask FillExpiriesAsync(bool isUrgent)
    {
        await using var walk = new SlicedWalk(_replica) { IsUrgent = isUrgent };
        for (var isMore = true; isMore; )
        {
            await walk.NextTurnAsync();
            lock (_replica.Gate)
            {
                if (_leadership.Refusal is not null)
                    return;
                walk.Begin(versions => isMore = versions.FillExpiries());
            }

            if (await walk.EndAsync() is not null)
                return;
        }
    }

    private static RangeChange ToChange(MvccChange change)
    {
        var version = change.Version;
        var (contentType, value) = version.IsTombstone ? ("", default) : StoredValue.Read(version.Value);
        var transaction = StoredValue.ReadOrigin(version.Value.Span)?.Transaction ?? TransactionId.None;
        return new(
            change.Key,
            version.Timestamp,
            version.IsTombstone,
            change.Previous,
            version.ExpiresAt,
            contentType,
            value,
            transaction
        )
        {
            IsExpiry = change.IsExpiry,
            LeaseDigest = StoredValue.ReadLease(version.Value.Span),
        };
    }

    private Failure TooManyWatchers() =>
        RangeFailures.TryAgain(
            ErrorCode.Overloaded,
            $"range {_leadership.Range} already has {ChangeWatchers.MaxWatchers} waiting readers, which is the limit"
        );
}
