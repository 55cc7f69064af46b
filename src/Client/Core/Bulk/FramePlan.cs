using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using GrainDb.Shared.Writes;

namespace GrainDb.Client.Core.Bulk;

/// <summary>The rows of a batch that go into one <see cref="WriteFrame"/>, and so into one transaction.</summary>
/// <param name="Keyspace">Its name.</param>
/// <param name="Batch">Has the rows.</param>
/// <param name="Places">Their places there, in the order of their keys.</param>
/// <param name="RequiresAbsence">Whether it commits only if none of its keys exists.</param>
/// <param name="Session">Null for none.</param>
internal sealed record FramePlan(string Keyspace, RowBatch Batch, int[] Places, bool RequiresAbsence, Session? Session)
{
    public QualifiedKey FirstKey => new(Keyspace, Batch.KeyAt(Places[0]).Copy());

    /// <summary>Cuts rows into runs that each fit into a frame.</summary>
    public static IEnumerable<int[]> Cut(RowBatch batch, List<int> places)
    {
        for (int first = 0, end = 0; first < places.Count; first = end)
        {
            var bytes = batch.BytesAt(places[end++]);
            while (
                end < places.Count
                && end - first < WriteFrame.MaxRows
                && (bytes += batch.BytesAt(places[end])) <= WriteFrame.FullBytes
            )
                end++;
            yield return [.. places[first..end]];
        }
    }

    /// <summary>Returns a new array with the frame; null if a length or a count is too large for its field.</summary>
    public byte[]? Encode()
    {
        var mediaTypes = new List<string>();
        var length = 3 + sizeof(uint) + WriteFrame.ChecksumBytes + BytesOfText(Keyspace);
        foreach (var place in Places)
        {
            var type = MediaTypeAt(place);
            if (!mediaTypes.Contains(type))
            {
                mediaTypes.Add(type);
                length += BytesOfText(type);
            }

            if (mediaTypes.Count > WriteFrame.MaxMediaTypes || Batch.KeyAt(place).Bytes.Length > ushort.MaxValue)
                return null;
            length += RowAt(place, mediaType: 0).Length;
        }

        if (mediaTypes.Append(Keyspace).Any(text => text.Length > byte.MaxValue || !Ascii.IsValid(text)))
            return null;

        var frame = GC.AllocateUninitializedArray<byte>(length);
        var rest = frame.AsSpan();
        rest[0] = WriteFrame.Version;
        rest[1] = RequiresAbsence ? WriteFrame.RequiresAbsence : default;
        rest = WriteText(Keyspace, rest[2..]);
        rest[0] = (byte)mediaTypes.Count;
        rest = rest[1..];
        foreach (var type in mediaTypes)
            rest = WriteText(type, rest);
        BinaryPrimitives.WriteInt32LittleEndian(rest, Places.Length);
        rest = rest[sizeof(uint)..];
        foreach (var place in Places)
        {
            var row = RowAt(place, (byte)mediaTypes.IndexOf(MediaTypeAt(place)));
            row.Write(rest);
            rest = rest[row.Length..];
        }

        BinaryPrimitives.WriteUInt32LittleEndian(rest, Crc32.HashToUInt32(frame.AsSpan(..^WriteFrame.ChecksumBytes)));
        return frame;
    }

    private static int BytesOfText(string text) => 1 + text.Length;

    /// <returns>The bytes after the text.</returns>
    private static Span<byte> WriteText(string text, Span<byte> into)
    {
        into[0] = (byte)Encoding.ASCII.GetBytes(text, into[1..]);
        return into[BytesOfText(text)..];
    }

    /// <summary>The default value of a <see cref="Blob"/> has none.</summary>
    private string MediaTypeAt(int place) => Batch.ValueAt(place).MediaType ?? "";

    /// <summary>A negative time to live becomes a huge one, which the node refuses.</summary>
    private FrameRow RowAt(int place, byte mediaType) =>
        new()
        {
            Key = Batch.KeyAt(place).Bytes.Span,
            Value = Batch.ValueAt(place).Bytes.Span,
            MediaType = mediaType,
            TimeToLive = Ttl.ToSent(Batch.TtlAt(place)) is { } ttl
                ? unchecked((ulong)Durations.Milliseconds(ttl))
                : null,
        };
}
