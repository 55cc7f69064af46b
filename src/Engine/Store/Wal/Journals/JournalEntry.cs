using System.Buffers.Binary;

namespace GrainDb.Engine.Wal.Journals;

internal enum EntryKind : byte
{
    /// <summary>The first batch of a tail. The replica's earlier tails are in its segments.</summary>
    Begin = 1,

    /// <summary>A further batch of the same tail.</summary>
    Continue = 2,

    /// <summary>The replica's earlier entries are void.</summary>
    Mark = 3,
}

/// <summary>The header of one replica's part in a frame. Its records follow. See docs/formats/journal.md.</summary>
internal readonly record struct JournalEntry(EntryKind Kind, TailPlace Place, int RecordBytes)
{
    public const int Bytes = 48;

    public static JournalEntry Decode(ReadOnlySpan<byte> source) =>
        new(
            (EntryKind)source[0],
            new(
                new(BinaryPrimitives.ReadInt64LittleEndian(source[8..])),
                new(source[16..32], bigEndian: true),
                new(BinaryPrimitives.ReadUInt64LittleEndian(source[32..])),
                BinaryPrimitives.ReadInt64LittleEndian(source[40..])
            ),
            BinaryPrimitives.ReadInt32LittleEndian(source[4..])
        );

    public void Encode(Span<byte> destination)
    {
        BinaryPrimitives.WriteInt32LittleEndian(destination, (int)Kind);
        BinaryPrimitives.WriteInt32LittleEndian(destination[4..], RecordBytes);
        BinaryPrimitives.WriteInt64LittleEndian(destination[8..], Place.Range.Value);
        _ = Place.Replica.TryWriteBytes(destination[16..], bigEndian: true, out _);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[32..], Place.Segment.Value);
        BinaryPrimitives.WriteInt64LittleEndian(destination[40..], Place.Offset);
    }
}
