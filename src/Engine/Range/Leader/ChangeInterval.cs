using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Ranges;

/// <summary>The keys of a range that a feed follows.</summary>
internal sealed class ChangeInterval
{
    /// <summary>Looking up a changed key costs about as much as passing so many versions of a table.</summary>
    private const int VersionsPerLookup = 50;

    private readonly RangeChanges _request;
    private readonly ChangeSelection.KeyFilter? _filter;

    public ChangeInterval(RangeChanges request, RangeDescriptor descriptor, KeyspacePartitioning partitioning)
    {
        _request = request;
        (Start, End) = descriptor.Cut(request.Start, request.End);
        if (request.Filter is { } filter)
            _filter = key => filter.Contains(RoutingKey.ToUserKey(partitioning, key));
    }

    /// <summary>The inclusive start.</summary>
    public byte[] Start { get; }

    /// <summary>The exclusive end; null for none.</summary>
    public byte[]? End { get; }

    public bool IsOfIndexer => _request.IsOfIndexer;

    public bool IsFiltered => _filter is not null;

    /// <summary>Whether both certainly select the same.</summary>
    public bool HasChangesOf(ChangeInterval other) =>
        !IsFiltered
        && !other.IsFiltered
        && (_request.WithExpiries, End is null) == (other._request.WithExpiries, other.End is null)
        && Start.SequenceEqual(other.Start)
        && End.AsSpan().SequenceEqual(other.End);

    /// <summary>An empty selection with the limits of so many answers.</summary>
    public ChangeSelection Select(Timestamp after, Timestamp upTo, int answers = 1) =>
        new(
            after,
            upTo,
            int.CreateSaturating((long)_request.MaxChanges * answers),
            (long)_request.MaxBytes * answers,
            _filter
        )
        {
            WithExpiries = _request.WithExpiries,
            ExpiredKey = after == _request.After ? _request.ExpiredKey : default,
        };

    /// <summary>
    /// An empty selection for the keys of a difference. It takes as many changes as are cheaper to look up than to find
    /// by a walk, which passes the whole table.
    /// </summary>
    public ChangeSelection SelectForDifference(VersionStore store) =>
        new(
            _request.After,
            _request.AtLeast,
            Math.Max(_request.MaxChanges, int.CreateSaturating(store.Table.Versions / VersionsPerLookup)),
            _request.MaxBytes,
            _filter
        )
        {
            WithExpiries = true,
        };

    /// <summary>Whether the feed wants expiries, and the interval may have some in a time interval.</summary>
    public bool MayHaveExpiry(VersionStore store, Timestamp after, Timestamp upTo) =>
        _request.WithExpiries && store.MayHaveExpiry(Start, End, after, upTo, _filter);

    /// <summary>Adds the expiries that the store remembers, if the feed wants them.</summary>
    /// <returns>False if some may be missing. The selection is then unusable.</returns>
    public bool TryAddExpiries(VersionStore store, ChangeSelection into) =>
        !into.WithExpiries || store.TryRecentExpiries(Start, End, into);

    /// <summary>Whether the interval may have changes in a time interval.</summary>
    public bool MayHaveChange(VersionStore store, Timestamp after, Timestamp upTo) =>
        store.Table.MayHaveRecentChange(Start, End, End is not null, after, upTo, _filter);

    /// <summary>Returns the part of the interval that large deletions have covered lately; null if none has.</summary>
    /// <param name="store">The range's versions.</param>
    /// <param name="after">Only deletions above this timestamp count.</param>
    public StaleKeys? FindDeletion(VersionStore store, Timestamp after) =>
        store.Table.RecentDeletion is { } deletion && deletion.Newest > after
            ? new StaleKeys(after, deletion.Start, deletion.End).Within(Start, End)
            : null;

    /// <summary>Adds the changes that the store remembers.</summary>
    /// <returns>False if the store no longer remembers all of them.</returns>
    public bool TryAddRecent(VersionStore store, ChangeSelection into) =>
        store.Table.TryRecentChanges(Start, End, End is not null, into, _request.Difference is { MayPass: true });
}
