using System.Text;

namespace GrainDb.Support;

/// <summary>Writes and reads frames of rows by docs/formats/rows.md, without the product's code.</summary>
public static class RowsText
{
    public const string MediaType = "application/vnd.graindb.rows";

    private static readonly uint[] CrcTable =
    [
        .. Enumerable
            .Range(0, 256)
            .Select(index =>
                Enumerable.Range(0, 8).Aggregate((uint)index, (crc, _) => (crc >> 1) ^ ((crc & 1) * 0xEDB88320))
            ),
    ];

    public static byte[] Write(string json, params IReadOnlyList<FramedRow> rows)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(rows.Count);
        writer.Write(Encoding.UTF8.GetByteCount(json));
        writer.Write(Encoding.UTF8.GetBytes(json));
        foreach (var row in rows)
        {
            writer.Write(row.Key.Length);
            writer.Write(row.Value.Length);
            writer.Write(row.Version);
            writer.Write(row.ExpiresAt);
            writer.Write([(byte)row.MediaType.Length, (byte)row.Lease.Length]);
            writer.Write([.. Encoding.ASCII.GetBytes(row.MediaType + row.Lease), .. row.Key, .. row.Value]);
        }

        return Seal(bytes.ToArray());
    }

    /// <summary>Appends the checksum.</summary>
    public static byte[] Seal(ReadOnlySpan<byte> content) => [.. content, .. BitConverter.GetBytes(CrcOf(content))];

    /// <exception cref="InvalidDataException">The checksum or the number of rows is wrong.</exception>
    public static (string Json, List<FramedRow> Rows) Read(byte[] frame)
    {
        using var reader = new BinaryReader(new MemoryStream(frame));
        var (count, json) = (reader.ReadInt32(), Encoding.UTF8.GetString(reader.ReadBytes(reader.ReadInt32())));
        var rows = new List<FramedRow>();
        while (rows.Count < count)
        {
            var (keyBytes, valueBytes) = (reader.ReadInt32(), reader.ReadInt32());
            var (version, expiresAt) = (reader.ReadUInt64(), reader.ReadUInt64());
            var (typeBytes, leaseBytes) = (reader.ReadByte(), reader.ReadByte());
            var (mediaType, lease) = (ReadText(typeBytes), ReadText(leaseBytes));
            rows.Add(
                new(reader.ReadBytes(keyBytes), reader.ReadBytes(valueBytes), mediaType, version, expiresAt, lease)
            );
        }

        return reader.ReadUInt32() == CrcOf(frame.AsSpan(..^4)) && reader.BaseStream.Position == frame.Length
            ? (json, rows)
            : throw new InvalidDataException("The frame does not end with its checksum.");

        string ReadText(int bytes) => Encoding.ASCII.GetString(reader.ReadBytes(bytes));
    }

    private static uint CrcOf(ReadOnlySpan<byte> bytes)
    {
        var crc = uint.MaxValue;
        foreach (var each in bytes)
            crc = (crc >> 8) ^ CrcTable[(byte)(crc ^ each)];
        return ~crc;
    }
}

/// <summary>A row of <see cref="RowsText"/>.</summary>
public sealed record FramedRow(
    byte[] Key,
    byte[] Value,
    string MediaType = "application/json",
    ulong Version = 1,
    ulong ExpiresAt = 0,
    string Lease = ""
);
