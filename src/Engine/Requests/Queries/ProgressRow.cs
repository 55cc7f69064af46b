using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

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

    private const byte NarrowBuilding = 1,
        NarrowComplete = 2,
        Building = 3,
        Complete = 4,
        Widening = 5;

    private const int HeadBytes = 1 + (2 * sizeof(ulong));

    /// <summary>
    /// From this routing key on, keys have only the entries that release 0.4.0 writes; null if all have those of every
    /// dialect. It moves only when the build is complete.
    /// </summary>
    public byte[]? NarrowFrom { get; init; }

    /// <exception cref="InvalidDataException">A newer program wrote it.</exception>
    public static ProgressRow Decode(ReadOnlySpan<byte> value) =>
        value is [>= NarrowBuilding and <= Widening, ..] && value.Length >= HeadBytes
            ? new(
                new(BinaryPrimitives.ReadUInt64BigEndian(value[1..])),
                new(BinaryPrimitives.ReadUInt64BigEndian(value[9..])),
                value[0] is Building or NarrowBuilding ? value[HeadBytes..].ToArray() : null
            )
            {
                NarrowFrom = value[0] switch
                {
                    Building or Complete => null,
                    Widening => value[HeadBytes..].ToArray(),
                    _ => [],
                },
            }
            : throw new InvalidDataException("the progress of an index has an unknown format");

    public byte[] Encode()
    {
        var head = new byte[HeadBytes];
        head[0] = NarrowFrom switch
        {
            null => Built is null ? Complete : Building,
            [] => Built is null ? NarrowComplete : NarrowBuilding,
            _ => Widening,
        };
        BinaryPrimitives.WriteUInt64BigEndian(head.AsSpan(1), Done.Value);
        BinaryPrimitives.WriteUInt64BigEndian(head.AsSpan(9), Doing.Value);
        return [.. head, .. Built ?? NarrowFrom ?? []];
    }

    public bool HasBuilt(ReadOnlySpan<byte> routingKey) => Built is null || routingKey.SequenceCompareTo(Built) < 0;

    public bool IsWideAt(ReadOnlySpan<byte> routingKey) =>
        NarrowFrom is null || routingKey.SequenceCompareTo(NarrowFrom) < 0;

    /// <summary>
    /// The row when its build, or after that its widening, has come to a routing key; null for the end.
    /// </summary>
    public ProgressRow Reaching(byte[]? routingKey) =>
        Built is null ? this with { NarrowFrom = routingKey } : this with { Built = routingKey };

    /// <summary>What the row says of the entries at a timestamp at which it is current.</summary>
    public IndexProgress At(Timestamp seen) =>
        new()
        {
            IsBuilt = Built is null,
            IsWide = NarrowFrom is null,
            Done = Done,
            UnchangedSince = Done,
            EntriesAt = Doing.IsZero ? seen : Timestamp.Zero,
        };
}
