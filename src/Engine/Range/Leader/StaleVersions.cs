using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Finds the values of which a deleted key may still have entries in an index: all that it has had since
/// <see cref="StaleKeys.Since"/>. Nobody knows at which of them the indexer has seen it last. The keys must ascend.
/// </summary>
/// <param name="store">One slice's versions.</param>
/// <param name="stale">Null if the index has no stale entries.</param>
/// <param name="at">The snapshot at which the keys have no live version.</param>
internal sealed class StaleVersions(IVersionWalks store, StaleKeys? stale, Timestamp at) : IDisposable
{
    /// <summary>Beyond so many versions a seek is cheaper.</summary>
    private const int MaxSteps = 16;

    private VersionWalk? _walk;

    /// <summary>The stored value that was found last. It is valid until the next call.</summary>
    public ReadOnlyMemory<byte> Value => _walk!.ReadValue();

    /// <summary>Moves to the newest such value of a key. Returns false if it has none.</summary>
    public bool TryFind(ReadOnlySpan<byte> key)
    {
        if (stale?.Contains(key) != true)
            return false;
        var walk = MoveTo(key);
        return walk.IsAt(key) && walk.Timestamp > stale.Since && (!walk.IsTombstone || TryFindOlder());
    }

    /// <summary>Moves to the key's next older value. Returns false if it has none.</summary>
    public bool TryFindOlder()
    {
        while (_walk!.Timestamp > stale!.Since)
        {
            _walk.Next();
            if (!_walk.ContinuesKey)
                return false;
            if (!_walk.IsTombstone)
                return true;
        }

        return false;
    }

    /// <summary>Returns all such values of a key, in memory that stays valid; null if it has none.</summary>
    public List<byte[]>? Copy(ReadOnlySpan<byte> key)
    {
        List<byte[]>? values = null;
        for (var isFound = TryFind(key); isFound; isFound = TryFindOlder())
            (values ??= []).Add(Value.ToArray());
        return values;
    }

    public void Dispose() => _walk?.Dispose();

    private VersionWalk MoveTo(ReadOnlySpan<byte> key)
    {
        for (var steps = 0; _walk is not null && steps < MaxSteps; steps++, _walk.Next())
        {
            var order = _walk.IsValid ? _walk.Key.SequenceCompareTo(key) : 1;
            if (order > 0 || (order == 0 && _walk.Timestamp <= at))
                return _walk;
        }

        _walk ??= store.NewWalk(ReadMode.CacheIfRepeated);
        _walk.Seek(key, at);
        return _walk;
    }
}
