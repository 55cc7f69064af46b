using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The bytes of a conflict record.
/// <code>
/// u8 format version, 1 · varint length, key · u8 resolution · 16 bytes actor · varint counter (winner)
/// · u64 at · varint losers
/// each: 16 bytes actor · varint counter · u64 timestamp · u8 deleted
///       · three times varint length, bytes: field, media type, value
/// </code>
/// </summary>
internal static class ConflictRecordCodec
{
    private const byte Format = 1;
    private const int LeastLoserBytes = 29;

    public static byte[] Encode(ConflictRecord record)
    {
        var writer = new PayloadWriter();
        writer.Byte(Format);
        writer.Sized(record.Key.Span);
        writer.Byte((byte)record.Resolution);
        writer.Dot(record.Winner);
        writer.Timestamp(record.At);
        writer.Varint((ulong)record.Losers.Count);
        foreach (var loser in record.Losers)
        {
            writer.Dot(loser.Dot);
            writer.Timestamp(loser.Timestamp);
            writer.Byte(loser.Deleted ? (byte)1 : (byte)0);
            writer.Sized(loser.Field.Span);
            writer.Sized(System.Text.Encoding.ASCII.GetBytes(loser.ContentType));
            writer.Sized(loser.Value.Span);
        }

        return writer.ToArray();
    }

    public static ConflictRecord Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes, "conflict");
        reader.Version(Format);
        var key = reader.Sized();
        var resolution = (ConflictResolution)reader.Byte();
        var winner = reader.Dot();
        var at = reader.Timestamp();
        var losers = new ConflictLoser[reader.Count(LeastLoserBytes)];
        for (var index = 0; index < losers.Length; index++)
        {
            losers[index] = new(
                reader.Dot(),
                reader.Timestamp(),
                reader.Byte() != 0,
                reader.Sized(),
                System.Text.Encoding.ASCII.GetString(reader.Sized().Span),
                reader.Sized()
            );
        }

        reader.End();
        return new(key, resolution, winner, losers, at);
    }
}
