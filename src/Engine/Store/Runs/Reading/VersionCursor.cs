using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Walks over versions in their order, tombstones included. It may block. Begin with <see cref="Seek"/>.
/// </summary>
internal abstract class VersionCursor
{
    private BlockEntry _entry;

    /// <summary>False behind the last version.</summary>
    public bool IsValid { get; private set; }

    public ref readonly BlockEntry Entry => ref _entry;

    public ReadOnlyMemory<byte> Key => _entry.Key;

    public Timestamp Timestamp => _entry.Version.Timestamp;

    /// <summary>The version without its value.</summary>
    public MvccVersion Head => _entry.Version with { Value = default };

    /// <summary>The version with its value.</summary>
    public virtual MvccVersion Read() => _entry.Version;

    /// <summary>Moves to the first version that is not before a place.</summary>
    public abstract void Seek(ReadOnlySpan<byte> key, Timestamp at);

    public abstract void Next();

    /// <summary>Returns the last key before a key, or of all; null if there is none. A seek must follow.</summary>
    public abstract byte[]? KeyBefore(byte[]? key);

    public bool IsAt(ReadOnlySpan<byte> key) => IsValid && Key.Span.SequenceEqual(key);

    /// <summary>Whether it is at a key before an exclusive end, or at any key without one.</summary>
    public bool IsBefore(byte[]? end) => IsValid && (end is null || Key.Span.SequenceCompareTo(end) < 0);

    /// <summary>Moves past the versions of a key that are above a timestamp. A long chain costs one seek.</summary>
    public void SkipTo(ReadOnlySpan<byte> key, Timestamp at)
    {
        const int MaxSteps = 8;
        for (var steps = 0; Timestamp > at && IsAt(key); steps++)
        {
            if (steps < MaxSteps)
                Next();
            else
                Seek(key, at);
        }
    }

    protected void Show(in BlockEntry entry) => (IsValid, _entry) = (true, entry);

    protected void ShowEnd() => IsValid = false;
}
