using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using GrainDb.Shared.Rows;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>
/// Writes a page in the <see cref="RowFormat"/>, for which no value is parsed or encoded. It collects rows in one
/// buffer of bounded size. A value that does not fit there is sent from the page's own memory.
/// </summary>
internal static class RowAnswers
{
    /// <param name="rows">The items of the page.</param>
    /// <param name="keysOnly">Whether the rows have neither values nor media types.</param>
    /// <param name="writeMembers">Writes the other members of the page, such as its cursor.</param>
    public static async Task WriteAsync(
        HttpContext context,
        IReadOnlyList<ScanItem> rows,
        bool keysOnly,
        Action<Utf8JsonWriter> writeMembers
    )
    {
        using var buffer = new PooledBuffer();
        WriteStart(buffer, rows.Count, writeMembers);
        long left = RowFormat.ChecksumBytes;
        for (var i = 0; i < rows.Count; i++)
            left += Describe(rows[i], keysOnly).Head.RowBytes;
        context.Response.ContentType = RowFormat.MediaType;
        context.Response.ContentLength = buffer.Length + left;
        _ = buffer.GetMemory((int)Math.Clamp(ResponseBody.MaxBufferBytes - buffer.Length, 0, left)); // grows only once

        var checksum = new Crc32();
        for (var i = 0; i < rows.Count; i++)
        {
            var row = rows[i];
            var (head, mediaType, value) = Describe(row, keysOnly);
            if (buffer.Length > 0 && buffer.Length + head.RowBytes > ResponseBody.MaxBufferBytes)
                await SendBufferAsync();
            WriteUpToValue(buffer, head, mediaType, row);
            if (head.RowBytes <= ResponseBody.MaxBufferBytes)
            {
                buffer.Write(value.Span);
                continue;
            }

            await SendBufferAsync();
            checksum.Append(value.Span);
            await ResponseBody.SendAsync(context, value);
        }

        checksum.Append(buffer.Written.Span);
        BinaryPrimitives.WriteUInt32LittleEndian(
            buffer.GetSpan(RowFormat.ChecksumBytes),
            checksum.GetCurrentHashAsUInt32()
        );
        buffer.Advance(RowFormat.ChecksumBytes);
        await ResponseBody.SendAsync(context, buffer.Written);

        async ValueTask SendBufferAsync()
        {
            checksum.Append(buffer.Written.Span);
            await ResponseBody.SendAsync(context, buffer.Written);
            buffer.Clear();
        }
    }

    private static void WriteStart(PooledBuffer buffer, int rows, Action<Utf8JsonWriter> writeMembers)
    {
        using var members = new PooledBuffer();
        using (var json = new Utf8JsonWriter(members, JsonValues.WriterOptions))
        {
            json.WriteStartObject();
            writeMembers(json);
            json.WriteEndObject();
        }

        var prefix = buffer.GetSpan(RowFormat.PrefixBytes);
        BinaryPrimitives.WriteInt32LittleEndian(prefix, rows);
        BinaryPrimitives.WriteInt32LittleEndian(prefix[sizeof(int)..], members.Length);
        buffer.Advance(RowFormat.PrefixBytes);
        buffer.Write(members.Written.Span);
    }

    private static (RowHead Head, string MediaType, ReadOnlyMemory<byte> Value) Describe(ScanItem row, bool keysOnly)
    {
        var (mediaType, value) = keysOnly ? ("", default) : (MediaType.ToServe(row.ContentType), row.Value);
        var head = new RowHead(
            (uint)row.Key.Length,
            (uint)value.Length,
            row.Version.Value,
            Math.Min((ulong)row.ExpiresAt.Milliseconds, RowHead.LastExpiry),
            checked((byte)mediaType.Length),
            checked((byte)(row.LeaseDigest?.Length ?? 0))
        );
        return (head, mediaType, value);
    }

    private static void WriteUpToValue(PooledBuffer buffer, RowHead head, string mediaType, ScanItem row)
    {
        var length = (int)(head.RowBytes - head.ValueBytes);
        var to = buffer.GetSpan(length);
        head.Write(to);
        to = to[RowHead.Bytes..];
        to = to[Encoding.ASCII.GetBytes(mediaType, to)..];
        to = to[Encoding.ASCII.GetBytes(row.LeaseDigest.AsSpan(), to)..];
        row.Key.Span.CopyTo(to);
        buffer.Advance(length);
    }
}
