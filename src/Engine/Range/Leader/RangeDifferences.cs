using GrainDb.Engine.Filters;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Answers an indexer with a page of the entries that come and go between two snapshots, so that no value crosses the
/// network. Each slice checks that the older snapshot is still there. Thread-safe.
/// </summary>
internal sealed class RangeDifferences(Leadership leadership, ChangeWalks walks)
{
    /// <summary>More than a keyspace has indexes. Those of dropped ones go when there are so many.</summary>
    private const int MaxLayouts = 64;

    /// <summary>Finding a key at two snapshots costs about as much as passing so many rows.</summary>
    private const int RowsPerKey = 8;

    /// <summary>Then a page ends with what it has, well within the time of any call.</summary>
    private static readonly TimeSpan PageTime = TimeSpan.FromMilliseconds(500);

    private readonly RangeReplica _replica = leadership.Replica;

    /// <summary>By their fields, because parsing those would cost more than a small step. Guarded by itself.</summary>
    private readonly Dictionary<string, IndexLayout> _layouts = [];

    /// <param name="request">Its later snapshot must be final.</param>
    /// <param name="interval">Its keys in this range.</param>
    /// <param name="recent">All their changes, if the store remembers them; otherwise null.</param>
    /// <param name="passed">The keys whose tombstones the page may leave out; null for none.</param>
    public async ValueTask<RangeChangesResult> ReadAsync(
        RangeChanges request,
        ChangeInterval interval,
        ChangeSelection? recent,
        StaleKeys? passed
    )
    {
        var wanted = request.Difference!;
        var page = new DifferencePage(Entries: [], Keys: 0, NextKey: null);
        if (wanted.IsOfBuild || wanted.IsOfSweep || (request.After < request.AtLeast && recent is not { Count: 0 }))
        {
            var keys = new DifferenceWalk(
                request,
                interval,
                LayoutOf(wanted.Fields),
                leadership.Options.Partitioning,
                passed
            );
            var failure = recent is null
                ? await WalkAsync(request, interval, keys)
                : await LookUpAsync(request, interval, keys, KeysOf(recent));
            if (failure is not null)
                return RangeChangesResult.Failed(failure);
            page = keys.ToPage();
        }

        if (await leadership.ConfirmReadAsync(request.AtLeast) is { } unconfirmed)
            return RangeChangesResult.Failed(unconfirmed);
        page = page with { Passed = passed };
        var goesOnElsewhere = interval.End is { } end && (request.End is null || !end.SequenceEqual(request.End));
        return new()
        {
            Resolved = request.AtLeast,
            Difference = page.NextKey is null && goesOnElsewhere ? page with { NextKey = interval.End } : page,
        };
    }

    /// <summary>The oldest snapshot that the answer needs.</summary>
    public static Timestamp OldestOf(RangeChanges request) => request.Difference!.Stale?.Since ?? request.After;

    private static ReadOnlyMemory<byte>[] KeysOf(ChangeSelection changes)
    {
        ReadOnlyMemory<byte>[] keys = [.. changes.ToList().Select(change => change.Key).Distinct(KeyComparer.Instance)];
        Array.Sort(keys, static (one, other) => one.Span.SequenceCompareTo(other.Span));
        return keys;
    }

    private IndexLayout LayoutOf(string fields)
    {
        lock (_layouts)
        {
            if (_layouts.TryGetValue(fields, out var known))
                return known;
            if (_layouts.Count == MaxLayouts)
                _layouts.Clear();
            return _layouts[fields] = new(new(Name: "", Prefix: [], Suffix: [], fields));
        }
    }

    /// <summary>Queries wait for a step, so these few lookups never wait in the lane.</summary>
    private async ValueTask<Failure?> LookUpAsync(
        RangeChanges request,
        ChangeInterval interval,
        DifferenceWalk difference,
        ReadOnlyMemory<byte>[] keys
    )
    {
        var budget = new TimeBudget(leadership.Options.Time, PageTime);
        var walk = new SlicedWalk(_replica, slicesAtOnce: int.MaxValue);
        var found =
            new List<(ReadOnlyMemory<byte> Key, MvccVersion? Before, MvccVersion? After, List<byte[]>? Stale)>();
        foreach (var slice in keys.Chunk(Math.Max(1, _replica.Options.Capacity.SliceRows / RowsPerKey)))
        {
            found.Clear();
            lock (_replica.Gate)
            {
                if (walks.CheckReadable(OldestOf(request), interval) is { } refused)
                    return refused;
                walk.Begin(versions =>
                {
                    using var stale = new StaleVersions(versions, request.Difference!.Stale, request.After);
                    foreach (var key in slice)
                    {
                        var before = versions.Get(key.Span, request.After);
                        var after = versions.Get(key.Span, request.AtLeast);
                        found.Add(
                            (key, before, after, before is null && after is not null ? stale.Copy(key.Span) : null)
                        );
                    }
                });
            }

            if (await walk.EndAsync() is { } unread)
                return unread;
            foreach (var (key, before, after, stale) in found)
            {
                if (difference.IsFull || (budget.IsOver && !key.Equals(keys[0])))
                {
                    difference.NextKey = key.ToArray();
                    return null;
                }

                difference.Add(key.Span, before, after, stale);
            }
        }

        difference.NextKey = null;
        return null;
    }

    private async ValueTask<Failure?> WalkAsync(
        RangeChanges request,
        ChangeInterval interval,
        DifferenceWalk difference
    )
    {
        var budget = new TimeBudget(leadership.Options.Time, PageTime);
        var isOfBuild = request.Difference!.IsOfBuild;
        await using var walk = new SlicedWalk(_replica, isOfBuild ? 0 : SlicedWalk.UsualSlicesAtOnce)
        {
            IsUrgent = !isOfBuild,
        };
        var isMore = true;
        do
        {
            await walk.NextTurnAsync();
            lock (_replica.Gate)
            {
                if (walks.CheckReadable(OldestOf(request), interval) is { } refused)
                    return refused;
                var rows = _replica.Options.Capacity.SliceRows;
                walk.BeginWithoutGate(OldestOf(request), versions => isMore = difference.ReadSlice(versions, rows));
            }

            if (await walk.EndAsync() is { } unread)
                return unread;
        } while (isMore && !budget.IsOver);
        return null;
    }
}
