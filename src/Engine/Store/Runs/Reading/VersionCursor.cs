using System.Runtime.CompilerServices;
using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Walks over versions in their order, tombstones included. It may block. Begin with <see cref="Seek"/>.
/// <para>
/// Key and value may lie in a pooled buffer, so they are valid only until the cursor moves or is disposed. Keep only a
/// <see cref="Copy"/>, and never pass a cursor its own key.
/// </para>
/// </summary>
/// <remarks>
/// The reader pulls it, because merges, the eventual store and repairs are iterators that seek and stop where they
/// like. A walk that calls its reader would need a second form for them.
/// </remarks>
internal abstract class VersionCursor : IDisposable
{
    /// <summary>The most versions of a key to step over before a seek is cheaper.</summary>
    private const int MaxSteps = 8;

    private byte[] _keyBytes = [];
    private int _keyStart;
    private int _keyLength;

    /// <summary>False behind the last version.</summary>
    public bool IsValid { get; private set; }

    public ReadOnlySpan<byte> Key => new(_keyBytes, _keyStart, _keyLength);

    public ReadOnlyMemory<byte> KeyMemory => new(_keyBytes, _keyStart, _keyLength);

    public Timestamp Timestamp { get; private set; }

    /// <summary>Zero if the version does not expire.</summary>
    public Timestamp ExpiresAt { get; private set; }

    public bool IsTombstone { get; private set; }

    /// <summary>After <see cref="Next"/>: whether the cursor is at an older version of the same key.</summary>
    public bool ContinuesKey { get; protected set; }

    /// <summary>The version without its value.</summary>
    public MvccVersion Head => new(Timestamp, IsTombstone, ExpiresAt, Value: default);

    public abstract RowMemory Memory { get; }

    /// <summary>The bytes of key and value. It reads no value that lies apart.</summary>
    public abstract int Payload { get; }

    /// <summary>The value. Values that nobody asks for are neither decompressed, nor read if they lie apart.</summary>
    public abstract ReadOnlyMemory<byte> ReadValue();

    /// <summary>Moves to the first version that is not before a place.</summary>
    public abstract void Seek(ReadOnlySpan<byte> key, Timestamp at);

    public abstract void Next();

    /// <summary>Returns the last key before a key, or of all; null if there is none. A seek must follow.</summary>
    public abstract byte[]? KeyBefore(byte[]? key);

    /// <summary>Returns the buffers to their pool.</summary>
    public abstract void Dispose();

    /// <summary>The version with its value.</summary>
    public MvccVersion Read() => new(Timestamp, IsTombstone, ExpiresAt, ReadValue());

    /// <summary>The key and the version in memory that stays valid.</summary>
    public MvccRow Copy() =>
        Memory == RowMemory.Table ? new(KeyMemory, Read()) : RowCopier.CopyAlone(new(KeyMemory, Read()));

    /// <inheritdoc cref="MvccVersion.IsLiveAt"/>
    public bool IsLiveAt(Timestamp at) => !IsTombstone && (ExpiresAt.IsZero || ExpiresAt > at);

    public bool IsAt(ReadOnlySpan<byte> key) => IsValid && Key.SequenceEqual(key);

    /// <summary>Whether it is at a key before an exclusive end, or at any key without one.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool IsBefore(byte[]? end) => IsValid && (end is null || Key.SequenceCompareTo(end) < 0);

    /// <summary>Moves past the versions of its key that are above a timestamp. A long chain costs one seek.</summary>
    /// <returns>False if the key has no other version. The cursor is then at the next key, or at the end.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool SkipTo(Timestamp at)
    {
        for (var steps = 0; Timestamp > at; steps++)
        {
            if (steps == MaxSteps)
                return SeekInKey(at);
            Next();
            if (!ContinuesKey)
                return false;
        }

        return true;
    }

    /// <summary>Moves to the newest version of the next key.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void NextKey() => SkipTo(Timestamp.Zero);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    protected void Show(byte[] keyBytes, int keyStart, int keyLength, Timestamp at, bool isTombstone, Timestamp expiry)
    {
        // Most keys lie in the same array as the one before, and a comparison is cheaper than a write barrier.
        if (_keyBytes != keyBytes)
            _keyBytes = keyBytes;
        _keyStart = keyStart;
        _keyLength = keyLength;
        Timestamp = at;
        IsTombstone = isTombstone;
        ExpiresAt = expiry;
        IsValid = true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    protected void Show(VersionCursor other) =>
        Show(other._keyBytes, other._keyStart, other._keyLength, other.Timestamp, other.IsTombstone, other.ExpiresAt);

    protected void ShowEnd()
    {
        IsValid = false;
        ContinuesKey = false;
    }

    private bool SeekInKey(Timestamp at)
    {
        Span<byte> key = stackalloc byte[_keyLength];
        Key.CopyTo(key);
        Seek(key, at);
        return IsAt(key);
    }
}
