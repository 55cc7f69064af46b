using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>A version as a layer has it, or an entry of an index. Its memory is immutable.</summary>
/// <param name="Key">The routing key. In an index, that of the child's last version.</param>
/// <param name="Version">The version. In an index, its value describes the child.</param>
/// <param name="IsApart">Whether the value is a block of its own. The version then has only its handle.</param>
internal readonly record struct BlockEntry(ReadOnlyMemory<byte> Key, MvccVersion Version, bool IsApart = false)
{
    /// <summary>The child of an index, or a value that is apart.</summary>
    public BlockHandle Handle => BlockHandle.Decode(Version.Value.Span);

    /// <summary>Only in an index.</summary>
    public VersionSummary Summary => VersionSummary.Decode(Version.Value.Span[BlockHandle.Bytes..]);

    /// <summary>Only in the root of a file.</summary>
    public BlockHandle Filter => BlockHandle.Decode(Version.Value.Span[(BlockHandle.Bytes + VersionSummary.Bytes)..]);

    public int Payload => Key.Length + (IsApart ? Handle.Length : Version.Value.Length);

    /// <summary>The order of versions: by key, and then newest first.</summary>
    public static int Compare(ReadOnlySpan<byte> key, Timestamp at, ReadOnlySpan<byte> otherKey, Timestamp otherAt) =>
        key.SequenceCompareTo(otherKey) is not 0 and var order ? order : otherAt.Value.CompareTo(at.Value);
}
