using System.Diagnostics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Changes;
using GrainDb.Engine.Records;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Feeds;

/// <summary>
/// One open feed. A <see cref="RangeReading"/> follows each of the feed's ranges, and a merger puts their changes into
/// one order. If the keyspace's ranges change, all readings start again after the last delivered change, and changes
/// that were read but not delivered are read again.
/// <para>The stream does not survive its node. The reader continues on another node from its last position.</para>
/// </summary>
internal sealed class ChangeStream : IChangeStream
{
    private const int MaxBatchChanges = 1_000;

    /// <summary>A batch ends after this many bytes of keys and values.</summary>
    private const int MaxBatchBytes = 1024 * 1024;

    /// <summary>
    /// While more bytes than this wait for the reader, ranges with waiting changes are not asked for more. Each range
    /// may exceed the bound by one answer, which is limited to the range's share.
    /// </summary>
    public const int MaxWaitingBytes = 4 * 1024 * 1024;

    /// <summary>The smallest limit for an answer, however many ranges share the bound.</summary>
    private const int MinAnswerBytes = 16 * 1024;

    /// <summary>How long the ranges may take to confirm that they are complete up to the present.</summary>
    private static readonly TimeSpan ProgressTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly ChangeFeedQuery _query;
    private readonly FeedContext _context;
    private readonly Action _onClosed;
    private readonly Guid _id;
    private readonly Signal _changed = new();
    private StreamGeneration _generation;
    private Failure? _end;
    private bool _closed;

    public ChangeStream(ChangeFeedQuery query, FeedPosition from, KeyspaceMap map, FeedContext context, Action onClosed)
    {
        _query = query;
        _context = context;
        _onClosed = onClosed;
        _id = query.IsConnected ? context.Nodes.NewId() : Guid.Empty;
        _generation = NewGeneration(map, from);
    }

    public FeedPosition Position
    {
        get
        {
            lock (_lock)
                return _generation.Merger.Position;
        }
    }

    /// <summary>Asks every range once, and then begins to follow them.</summary>
    /// <returns>Null if the feed is open, otherwise the reason why not.</returns>
    public async Task<Failure?> OpenAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var generation = _generation;
        var answers = await Task.WhenAll(
            generation.Readings.Select(reading => reading.AskAsync(timeout, wait: TimeSpan.Zero, cancellationToken))
        );
        if (Array.Find(answers, failure => failure is not null) is { } refused)
        {
            lock (_lock)
                // A range was split: the readings of the new ranges have begun.
                return _generation != generation && _end is null ? null : refused;
        }

        generation.Start(before: Task.CompletedTask);
        return null;
    }

    public async ValueTask<ChangeBatch> NextAsync(TimeSpan wait, CancellationToken cancellationToken)
    {
        var budget = new TimeBudget(_context.Time, wait);
        var isLastLook = false;
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (TryTake() is { } batch)
                    return batch;
                if (isLastLook)
                    return new([], _generation.Merger.Position, null);
                changed = _changed.NextAsync();
            }

            if (!budget.IsOver && await IsWithinAsync(changed, budget.Left, cancellationToken))
                continue;
            await ResolveUpToNowAsync(cancellationToken);
            isLastLook = true;
        }
    }

    public async ValueTask DisposeAsync()
    {
        StreamGeneration generation;
        lock (_lock)
        {
            if (_closed)
                return;
            _closed = true;
            generation = _generation;
        }

        await _context.CancelAsync(_closing);
        await generation.Ended;
        _closing.Dispose();
        _onClosed();
    }

    /// <summary>Wakes the reader, because a range has answered.</summary>
    public void NotifyReader() => _changed.Raise();

    public void End(StreamGeneration generation, Failure failure)
    {
        lock (_lock)
        {
            if (_generation == generation)
                _end ??= failure;
        }

        NotifyReader();
    }

    /// <summary>Starts again with the keyspace's new ranges, after the last delivered change.</summary>
    public void Replace(StreamGeneration generation, KeyspaceMap map)
    {
        lock (_lock)
        {
            if (_generation != generation || _closed || _end is not null)
                return;
            var position = generation.Merger.Position;
            if (ChangeFeed.CheckPosition(map, position) is { } gone)
            {
                _end = gone;
            }
            else
            {
                _generation = NewGeneration(map, position with { Incarnation = map.HistoryId });
                _generation.Start(generation.Ended);
            }
        }

        _ = generation.StopAsync();
        NotifyReader();
    }

    /// <summary>Takes the next complete changes, or the end of the feed; null if there are none yet.</summary>
    private ChangeBatch? TryTake()
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        if (_end is not null)
            return new([], _generation.Merger.Position, _end);
        var waiting = _generation.Merger.WaitingBytes;
        var taken = _generation.Merger.Take(MaxBatchChanges, MaxBatchBytes);
        if (_generation.Merger.WaitingBytes < waiting)
            _generation.MakeRoom(); // also if the merger dropped all that was complete
        if (taken.Count == 0)
            return null;
        var partitioning = _generation.Map.Keyspace.Partitioning;
        return new(
            taken.ConvertAll(next => ToFeed(next.Position, next.Change, partitioning)),
            _generation.Merger.Position,
            null
        );
    }

    private static FeedChange ToFeed(FeedPosition position, RangeChange change, KeyspacePartitioning partitioning) =>
        new(
            position,
            RoutingKey.ToUserKey(partitioning, change.Key),
            change.Version,
            change.Deleted,
            change.Previous,
            change.ExpiresAt,
            change.ContentType,
            change.Value,
            change.Transaction
        )
        {
            IsExpiry = change.IsExpiry,
            LeaseDigest = change.LeaseDigest,
        };

    /// <summary>Waits briefly until every range is complete up to the present, or there are changes.</summary>
    private async Task ResolveUpToNowAsync(CancellationToken cancellationToken)
    {
        var now = _context.Clock.Now();
        var budget = new TimeBudget(_context.Time, ProgressTimeout);
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                var merger = _generation.Merger;
                if (_end is not null || merger.Resolved >= now || !merger.HighestWaiting.IsZero)
                    return;
                _generation.RequestResolved(now);
                changed = _changed.NextAsync();
            }

            if (budget.IsOver || !await IsWithinAsync(changed, budget.Left, cancellationToken))
                return;
        }
    }

    private async Task<bool> IsWithinAsync(Task changed, TimeSpan wait, CancellationToken cancellationToken)
    {
        try
        {
            await changed.WaitAsync(wait, _context.Time, cancellationToken);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private StreamGeneration NewGeneration(KeyspaceMap map, FeedPosition from)
    {
        var isHashed = map.Keyspace.Partitioning == KeyspacePartitioning.Hash;
        var end = ScanQuery.EndOfPrefix(_query.Prefix);
        var filter = isHashed && !_query.Prefix.IsEmpty ? new KeyInterval(_query.Prefix, end) : null;
        var (start, stop) = isHashed ? ([], null) : (_query.Prefix.ToArray(), end?.ToArray());
        var ranges = map.Ranges.Where(range => Overlaps(range, start, stop)).ToList();
        if (RoutingFaults.FollowOneHalf && _generation is { } before)
            ranges.RemoveAll(range => before.Map.Ranges.All(known => known.Id != range.Id));
        var share = Math.Clamp(MaxWaitingBytes / ranges.Count, MinAnswerBytes, ChangeLimits.MaxBytesPerAnswer);
        var generation = new StreamGeneration(
            this,
            _context,
            _lock,
            map,
            new ChangeMerger(from, ranges.Count),
            _id,
            _closing.Token
        )
        {
            Readings = [],
        };
        generation.Readings =
        [
            .. ranges.Select(
                (range, index) =>
                    new RangeReading(
                        generation,
                        index,
                        range,
                        new RangeChanges
                        {
                            After = default,
                            Generation = range.Generation,
                            Start = start,
                            End = stop,
                            Filter = filter,
                            MaxBytes = share,
                        },
                        _context
                    )
            ),
        ];
        return generation;
    }

    private static bool Overlaps(RangeDescriptor range, byte[] start, byte[]? end) =>
        (range.End is null || range.End.AsSpan().SequenceCompareTo(start) > 0)
        && (end is null || range.Start.AsSpan().SequenceCompareTo(end) < 0);
}
