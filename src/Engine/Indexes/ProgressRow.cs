using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Indexes;

/// <summary>
/// The row that each transaction of an indexer checks and writes. While <see cref="Doing"/> is zero, the entries are
/// exactly those of the keys below <see cref="Built"/>, at the timestamp <see cref="Done"/>.
/// </summary>
/// <param name="Done">The end of the last step.</param>
/// <param name="Doing">The end of a step that is committed in part; zero if none is.</param>
/// <param name="Built">The routing key at which the build goes on; null when it is complete.</param>
internal sealed record ProgressRow(Timestamp Done, Timestamp Doing, byte[]? Built)
{
    /// <summary>Below all entries.</summary>
    public static readonly ReadOnlyMemory<byte> Key = new byte[] { 0 };

    private const byte Building = 1,
        Complete = 2;

    private const int HeadBytes = 1 + (2 * sizeof(ulong));

    /// <exception cref="InvalidDataException">A newer program wrote it.</exception>
    public static ProgressRow Decode(ReadOnlySpan<byte> value) =>
        value is [Building or Complete, ..] && value.Length >= HeadBytes
            ? new(
                new(BinaryPrimitives.ReadUInt64BigEndian(value[1..])),
                new(BinaryPrimitives.ReadUInt64BigEndian(value[9..])),
                value[0] == Building ? value[HeadBytes..].ToArray() : null
            )
            : throw new InvalidDataException("the progress of an index has an unknown format");

    public byte[] Encode()
    {
        var head = new byte[HeadBytes];
        head[0] = Built is null ? Complete : Building;
        BinaryPrimitives.WriteUInt64BigEndian(head.AsSpan(1), Done.Value);
        BinaryPrimitives.WriteUInt64BigEndian(head.AsSpan(9), Doing.Value);
        return [.. head, .. Built ?? []];
    }

    public bool HasBuilt(ReadOnlySpan<byte> routingKey) => Built is null || routingKey.SequenceCompareTo(Built) < 0;

    /// <summary>What the row says of the entries at a timestamp at which it is current.</summary>
    public IndexProgress At(Timestamp seen) =>
        new()
        {
            IsBuilt = Built is null,
            Done = Done,
            UnchangedSince = Done,
            EntriesAt = Doing.IsZero ? seen : Timestamp.Zero,
        };
}
