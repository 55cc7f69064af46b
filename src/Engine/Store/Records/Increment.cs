using System.Buffers.Text;
using System.Globalization;
using System.Text;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Records;

/// <summary>
/// Integers as values: UTF-8 decimal text with an optional minus sign, within 64 bits. A missing key counts as 0.
/// </summary>
internal static class Increment
{
    /// <summary>The media type of a value that an increment creates, if the request names none.</summary>
    public const string ContentType = "text/plain";

    /// <summary>Adds to the present value.</summary>
    /// <param name="current">The present value; null if the key does not exist.</param>
    /// <param name="by">The amount to add.</param>
    /// <returns>The sum; null if the value is not an integer or the sum exceeds 64 bits.</returns>
    public static long? Add(ReadOnlyMemory<byte>? current, long by)
    {
        if (Read(current) is not { } value)
            return null;
        var sum = (Int128)value + by;
        return sum < long.MinValue || sum > long.MaxValue ? null : (long)sum;
    }

    /// <summary>Returns the present integer.</summary>
    /// <param name="current">The present value; null if the key does not exist.</param>
    /// <returns>Null if the value is not an integer.</returns>
    public static long? Read(ReadOnlyMemory<byte>? current)
    {
        if (current is not { } text)
            return 0;
        return
            Utf8Parser.TryParse(text.Span, out long value, out var consumed)
            && consumed == text.Length
            && text.Span[0] != (byte)'+'
            ? value
            : null;
    }

    /// <summary>
    /// Creates the put for an increment. An existing key keeps its media type and expiry; the write's time to live
    /// applies only to a new key.
    /// </summary>
    /// <param name="write">The write. Its media type may be empty.</param>
    /// <param name="by">The amount to add.</param>
    /// <param name="current">The present value; null if the key does not exist.</param>
    /// <param name="at">The timestamp at which the value was read.</param>
    /// <returns>The put and the sum; null if there is no valid sum (<see cref="Add"/>).</returns>
    internal static (KeyWrite Put, long Sum)? Make(KeyWrite write, long by, ScanItem? current, Timestamp at)
    {
        if (Add(current?.Value, by) is not { } sum)
            return null;
        var contentType = write.ContentType.Length > 0 ? write.ContentType : current?.ContentType ?? ContentType;
        var put = write with { Kind = WriteKind.Put, Value = ToValue(sum), ContentType = contentType };
        return (current is { } there ? put.Expiring(there.ExpiresAt, at) : put, sum);
    }

    /// <summary>Returns the value for an integer.</summary>
    public static byte[] ToValue(long value) => Encoding.ASCII.GetBytes(value.ToString(CultureInfo.InvariantCulture));
}
