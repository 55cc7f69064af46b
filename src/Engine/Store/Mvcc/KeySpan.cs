namespace GrainDb.Engine.Mvcc;

/// <summary>The routing keys from a start to before an end. Without an end, all later ones.</summary>
internal readonly record struct KeySpan(byte[] Start, byte[]? End)
{
    public bool StartsAfter(ReadOnlySpan<byte> key) => key.SequenceCompareTo(Start) < 0;

    public bool EndsAfter(ReadOnlySpan<byte> key) => End is null || key.SequenceCompareTo(End) < 0;
}
