using System.Buffers;
using System.Buffers.Binary;
using System.Text;

namespace GrainDb.Shared.Bundles;

/// <summary>A request or an answer in a bundle (docs/formats/bundle.md).</summary>
/// <param name="Number">Chosen by the client. An answer has the number of its request.</param>
/// <param name="Head">Lines of ASCII: method and target, or the status; then the headers.</param>
/// <param name="Body">The body.</param>
internal readonly record struct BundlePart(int Number, ReadOnlyMemory<byte> Head, ReadOnlyMemory<byte> Body)
{
    public const string Path = "/v1/bundle";
    public const string MediaType = "application/vnd.graindb.bundle";

    /// <summary>The most requests of a bundle.</summary>
    public const int MaxCount = 256;

    /// <summary>The most bytes of all requests of a bundle, and so of any part.</summary>
    public const int MaxBytes = 256 << 10;

    /// <summary>A longer answer would hold up the others. It is left out: its head is empty.</summary>
    public const int MaxAnswerBytes = 64 << 10;

    /// <summary>The number and the two lengths.</summary>
    public const int PrefixBytes = 3 * sizeof(int);

    public int Length => PrefixBytes + Head.Length + Body.Length;

    /// <summary>Returns the length of the part that begins with a prefix; null if no part can.</summary>
    public static int? LengthOf(ReadOnlySpan<byte> prefix) =>
        prefix.Length >= PrefixBytes
        && (long)PrefixBytes + Field(prefix, 1) + Field(prefix, 2) is <= MaxBytes and var length
            ? (int)length
            : null;

    /// <param name="whole">Exactly one part. It is not copied.</param>
    public static BundlePart Read(ReadOnlyMemory<byte> whole)
    {
        var body = PrefixBytes + (int)Field(whole.Span, 1);
        return new((int)Field(whole.Span, 0), whole[PrefixBytes..body], whole[body..]);
    }

    public void WriteTo(IBufferWriter<byte> output)
    {
        var bytes = output.GetSpan(Length);
        BinaryPrimitives.WriteInt32LittleEndian(bytes, Number);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[sizeof(int)..], Head.Length);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[(2 * sizeof(int))..], Body.Length);
        Head.Span.CopyTo(bytes[PrefixBytes..]);
        Body.Span.CopyTo(bytes[(PrefixBytes + Head.Length)..]);
        output.Advance(Length);
    }

    /// <summary>Adds a line to a head: a header with a colon, or method and target with a space.</summary>
    public static void WriteLine(IBufferWriter<byte> head, string name, char separator, string value)
    {
        var line = head.GetSpan(name.Length + value.Length + 2);
        var length = Encoding.ASCII.GetBytes(name, line);
        line[length++] = (byte)separator;
        length += Encoding.ASCII.GetBytes(value, line[length..]);
        line[length++] = (byte)'\n';
        head.Advance(length);
    }

    /// <summary>Returns the value of a header; null without it.</summary>
    public string? FindHeader(string name)
    {
        var head = Head.Span;
        foreach (var range in head.Split((byte)'\n'))
        {
            var line = head[range];
            if (
                line.Length > name.Length
                && line[name.Length] == ':'
                && Ascii.EqualsIgnoreCase(line[..name.Length], name)
            )
                return Encoding.ASCII.GetString(line[(name.Length + 1)..]);
        }
        return null;
    }

    private static uint Field(ReadOnlySpan<byte> prefix, int index) =>
        BinaryPrimitives.ReadUInt32LittleEndian(prefix[(index * sizeof(int))..]);
}
