using GrainDb.Engine.Filters;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Fills one <see cref="DifferencePage"/>, slice by slice. A walk passes only the blocks in which something was
/// written or has expired between the two snapshots. A second walk follows it, for the values at the older one.
/// </summary>
internal sealed class DifferenceWalk(
    RangeChanges request,
    ChangeInterval interval,
    IndexLayout layout,
    KeyspacePartitioning partitioning,
    StaleKeys? passed
)
{
    /// <summary>Work counts in passed keys. A value takes so many, and one more for each 64 bytes.</summary>
    private const int WorkPerValue = 8;

    /// <summary>A slice takes about a millisecond with so much work for each row of a scan's slice.</summary>
    private const int WorkPerSliceRow = 48;

    /// <summary>If changed keys lie further apart, lookups read fewer blocks than a second walk does.</summary>
    private const int MaxFollowedVersions = 16;

    private readonly WantedDifference _wanted = request.Difference!;
    private readonly Timestamp _after = request.After,
        _upTo = request.AtLeast;
    private readonly EntryDifference _difference = new(layout);
    private int _keys;
    private long _work;

    /// <summary>The first routing key that it has not passed; null at the end of the interval.</summary>
    public byte[]? NextKey { get; set; } = interval.Start;

    public bool IsFull => _difference.Entries.Length >= _wanted.MaxBytes;

    public DifferencePage ToPage() => new(_difference.Entries.TakePage(), _keys, NextKey);

    /// <summary>Adds a changed key, with its live versions at the two snapshots.</summary>
    /// <param name="routingKey">The key.</param>
    /// <param name="before">Null if it had none.</param>
    /// <param name="after">The same.</param>
    /// <param name="stale">Of a key that comes back: the stored values whose entries it may still have.</param>
    public void Add(ReadOnlySpan<byte> routingKey, MvccVersion? before, MvccVersion? after, List<byte[]>? stale)
    {
        if (!Covers(routingKey))
            return;
        _keys++;
        if (stale is not null && after is { } revived && !DeletionFaults.RevivedKeepsStale)
            DeleteStale(routingKey, stale, revived.Value);
        if (before is { } old)
            AddValue(routingKey, old.Value, isPut: false);
        if (after is { } current)
            AddValue(routingKey, current.Value, isPut: true);
    }

    /// <summary>Passes at least one key.</summary>
    /// <returns>Whether the page can take another slice.</returns>
    public bool ReadSlice(IVersionWalks store, int sliceRows)
    {
        using var walk = store.NewWalk(ReadMode.PastCache, IsWanted);
        using var older = new OlderVersions(store, _after);
        using var stale = new StaleVersions(store, _wanted.Stale, _after);
        _work = 0;
        for (walk.Seek(NextKey, Timestamp.Max); walk.IsBefore(interval.End); _work++)
        {
            if (_work >= sliceRows * WorkPerSliceRow || IsFull)
            {
                NextKey = walk.Key.ToArray();
                return !IsFull;
            }

            if (!walk.SkipTo(_upTo))
                continue;
            if (_wanted.IsOfBuild)
                AddIfLive(walk);
            else if (_wanted.IsOfSweep)
                AddIfStale(walk, stale);
            else
                AddIfChanged(walk, older, stale);
            walk.NextKey();
        }

        NextKey = null;
        return false;
    }

    private bool IsWanted(VersionSummary part)
    {
        if (part.Oldest > _upTo)
            return false;
        if (_wanted.IsOfSweep)
            return part.Newest > _wanted.Stale!.Since;
        return _wanted.IsOfBuild || part.Newest > _after || (part.FirstExpiry <= _upTo && part.LastExpiry > _after);
    }

    private bool Covers(ReadOnlySpan<byte> routingKey)
    {
        var key = RoutingKey.ToUserKey(partitioning, routingKey);
        return key.EndsWith(_wanted.Suffix) && request.Filter?.Contains(key) != false;
    }

    private void AddIfLive(VersionWalk walk)
    {
        if (!walk.IsLiveAt(_upTo) || !Covers(walk.Key))
            return;
        _keys++;
        AddValue(walk.Key, walk.ReadValue(), isPut: true);
    }

    private void AddIfStale(VersionWalk walk, StaleVersions stale)
    {
        if (walk.Timestamp <= _wanted.Stale!.Since || walk.IsLiveAt(_upTo) || !Covers(walk.Key))
            return;
        for (var isFound = stale.TryFind(walk.Key); isFound; isFound = stale.TryFindOlder())
            AddValue(walk.Key, stale.Value, isPut: false);
    }

    /// <summary>
    /// A stale entry may be swept already, so it must not cancel the put of the same entry for the new value.
    /// </summary>
    private void DeleteStale(ReadOnlySpan<byte> routingKey, List<byte[]> stale, ReadOnlyMemory<byte> current)
    {
        var kept = EntriesOf(routingKey, current);
        foreach (var stored in stale)
        {
            foreach (var entry in EntriesOf(routingKey, stored).Except(kept, ByteOrder.Instance))
                _difference.Entries.Add(entry, [], isPut: false);
        }
    }

    private byte[][] EntriesOf(ReadOnlySpan<byte> routingKey, ReadOnlyMemory<byte> stored)
    {
        var (contentType, value) = StoredValue.Read(stored);
        _work += WorkPerValue + (value.Length / 64);
        return layout.EntriesOf(
            RoutingKey.ToUserKey(partitioning, routingKey),
            contentType,
            value.Span,
            (EntrySet)_wanted.Set
        );
    }

    private void AddIfChanged(VersionWalk walk, OlderVersions older, StaleVersions stale)
    {
        if (walk.IsTombstone && passed?.Contains(walk.Key) == true)
            return;
        var isWritten = walk.Timestamp > _after;
        var hasExpired = walk.IsLiveAt(_after) && !walk.IsLiveAt(_upTo);
        if (!(isWritten || hasExpired) || !Covers(walk.Key))
            return;

        // A block that the walk has skipped may have replaced the version long before it would have expired.
        var before = older.Find(walk.Key);
        if (isWritten || before?.Timestamp == walk.Timestamp)
        {
            MvccVersion? after = walk.IsLiveAt(_upTo) ? walk.Read() : null;
            Add(walk.Key, before, after, before is null && after is not null ? stale.Copy(walk.Key) : null);
        }

        _work += WorkPerValue;
    }

    private void AddValue(ReadOnlySpan<byte> routingKey, ReadOnlyMemory<byte> stored, bool isPut)
    {
        var (contentType, value) = StoredValue.Read(stored);
        var key = RoutingKey.ToUserKey(partitioning, routingKey);
        _difference.Add(key, contentType, value.Span, (EntrySet)_wanted.Set, isPut);
        _work += WorkPerValue + (value.Length / 64);
    }

    /// <summary>Finds the live versions of ascending keys at a snapshot. Each is valid until the next call.</summary>
    private sealed class OlderVersions(IVersionWalks store, Timestamp at) : IDisposable
    {
        private VersionWalk? _walk;
        private bool _isLeftBehind;

        public MvccVersion? Find(ReadOnlySpan<byte> key)
        {
            if (_walk is null)
            {
                _walk = store.NewWalk(ReadMode.PastCache, IsWanted);
                _walk.Seek(key, at);
            }

            for (var steps = 0; !_isLeftBehind && _walk.IsValid; _isLeftBehind = ++steps > MaxFollowedVersions)
            {
                var order = _walk.Key.SequenceCompareTo(key);
                if (order > 0)
                    return null;
                if (order == 0 && _walk.Timestamp <= at)
                    return _walk.IsLiveAt(at) ? _walk.Read() : null;
                _walk.Next();
            }

            return _isLeftBehind ? store.Get(key, at) : null;
        }

        public void Dispose() => _walk?.Dispose();

        private bool IsWanted(VersionSummary part) => part.Oldest <= at;
    }
}
