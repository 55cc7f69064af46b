namespace GrainDb.Engine.Mvcc;

/// <summary>
/// Follows one slice of a scan key by key, and collects its long rows of dead keys for <see cref="EmptyIntervals"/>. A
/// key is dead if its newest version lies within the snapshot, and is a tombstone or has expired there.
/// </summary>
/// <param name="minKeys">The fewest dead keys in a row that count.</param>
/// <param name="isReverse">Whether the keys descend.</param>
internal sealed class DeadKeyFinder(int minKeys, bool isReverse)
{
    private KeySpan _part;

    // A copy of the last key that was not dead, because a walk only lends its keys. Without one the length is -1.
    private byte[] _other = [];
    private int _otherLength;
    private int _dead;

    /// <summary>Null if there are none.</summary>
    public List<DeadKeys>? Found { get; private set; }

    /// <summary>The scan begins to walk over a part of its keys.</summary>
    public void Begin(KeySpan part)
    {
        _part = part;
        _otherLength = -1;
        _dead = 0;
    }

    public void PassDead() => _dead++;

    /// <summary>The scan passes a key that is live, or has a version above the snapshot.</summary>
    public void PassOther(ReadOnlySpan<byte> key)
    {
        if (_dead >= minKeys)
            AddUpTo(isReverse ? [.. key, 0] : key.ToArray());
        if (_other.Length < key.Length)
            _other = new byte[2 * key.Length];
        key.CopyTo(_other);
        _otherLength = key.Length;
        _dead = 0;
    }

    /// <summary>The scan has come further than its resume key, so that key does not bound the last ones.</summary>
    public void ForgetLastKeys() => _dead = 0;

    /// <summary>The scan has ended its walk over the part.</summary>
    /// <param name="resumeKey">See <see cref="MvccScanResult.ResumeKey"/>.</param>
    /// <param name="isGap">
    /// Whether the scan skips the keys on both sides of the part. Then any number of dead keys counts, so that the two
    /// sides can become one interval again after a key between them was written and deleted.
    /// </param>
    public void End(byte[]? resumeKey, bool isGap)
    {
        if (_dead >= minKeys || (isGap && resumeKey is null && _otherLength < 0))
            AddUpTo(resumeKey ?? (isReverse ? _part.Start : _part.End));
    }

    private void AddUpTo(byte[]? bound)
    {
        var other = _otherLength < 0 ? null : _other[.._otherLength];
        KeySpan keys = isReverse
            ? new(bound!, other ?? _part.End)
            : new(other is null ? _part.Start : [.. other, 0], bound);
        (Found ??= []).Add(new(keys, _dead));
    }
}

/// <summary>An interval in which a scan has found only dead keys, and their number.</summary>
internal readonly record struct DeadKeys(KeySpan Keys, int Count);
