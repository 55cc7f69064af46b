using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Records;

/// <summary>
/// Versions with their timestamps, as backups and <see cref="RangeRecordType.Import"/> records hold them. Each is:
/// <code>
/// u8 flags     1 tombstone, 2 expires
/// LEB128, n    key
/// u64          timestamp, little-endian
/// u64          expires at; only with flag 2
/// LEB128, n    stored value
/// </code>
/// </summary>
internal static class VersionBlock
{
    /// <summary>A block ends with the version that reaches this size.</summary>
    public const int TargetBytes = 256 << 10;

    internal const byte Tombstone = 1;
    internal const byte Expires = 2;

    private const int MostHeadBytes = 1 + (2 * Varint.MaxBytes) + (2 * sizeof(ulong));

    /// <summary>Encodes versions.</summary>
    public static byte[] Encode(IEnumerable<MvccRow> rows)
    {
        // A buffer that grows would leave a trail of large arrays.
        var all = rows as ICollection<MvccRow> ?? [.. rows];
        var mostBytes = all.Sum(row => MostHeadBytes + row.Key.Length + row.Version.Value.Length);
        var writer = new PayloadWriter(new(Math.Max(1, mostBytes)));
        foreach (var (key, version) in all)
        {
            writer.Byte(
                version.IsTombstone ? Tombstone
                : version.ExpiresAt.IsZero ? default
                : Expires
            );
            writer.Sized(key.Span);
            writer.Timestamp(version.Timestamp);
            if (!version.ExpiresAt.IsZero)
                writer.Timestamp(version.ExpiresAt);
            writer.Sized(version.Value.Span);
        }

        return writer.ToArray();
    }

    /// <summary>Decodes versions. They share the block's memory.</summary>
    /// <exception cref="InvalidDataException">The block is malformed.</exception>
    public static IReadOnlyList<MvccRow> Decode(ReadOnlyMemory<byte> block)
    {
        var reader = new PayloadReader(block, "block of versions");
        var rows = new List<MvccRow>();
        while (!reader.IsAtEnd)
        {
            var (flags, key, timestamp) = (reader.Flags(Tombstone | Expires), reader.Sized(), reader.Timestamp());
            if (
                flags == (Tombstone | Expires)
                || key.Length is 0 or > MvccLimits.MaxKeyBytes
                || timestamp.IsZero
                || timestamp == Timestamp.Max
            )
                throw reader.Bad("a version has invalid flags, an invalid key or an invalid timestamp");
            rows.Add(
                new(
                    key,
                    new(timestamp, flags == Tombstone, flags == Expires ? reader.Timestamp() : default, reader.Sized())
                )
            );
        }

        return rows;
    }
}
