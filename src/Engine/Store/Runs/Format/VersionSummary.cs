using System.Buffers.Binary;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>What an index knows of the versions under one entry, so that a reader can skip them.</summary>
/// <param name="Oldest">Their lowest timestamp.</param>
/// <param name="Newest">Their highest timestamp.</param>
/// <param name="FirstExpiry">Their earliest expiry; <see cref="Timestamp.Max"/> if none expires.</param>
/// <param name="LastExpiry">Their latest expiry; zero if none expires.</param>
/// <param name="Payload">The bytes of their keys and values.</param>
internal readonly record struct VersionSummary(
    Timestamp Oldest,
    Timestamp Newest,
    Timestamp FirstExpiry,
    Timestamp LastExpiry,
    long Payload
)
{
    public const int Bytes = 40;

    public static readonly VersionSummary Empty = new(Timestamp.Max, Timestamp.Zero, Timestamp.Max, Timestamp.Zero, 0);

    public static VersionSummary Of(IEnumerable<VersionSummary> parts) =>
        parts.Aggregate(Empty, (sum, part) => sum.With(part));

    public static VersionSummary Decode(ReadOnlySpan<byte> bytes) =>
        new(
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes)),
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..])),
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..])),
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..])),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[32..])
        );

    public VersionSummary With(VersionSummary other) =>
        new(
            Oldest < other.Oldest ? Oldest : other.Oldest,
            Timestamp.Later(Newest, other.Newest),
            FirstExpiry < other.FirstExpiry ? FirstExpiry : other.FirstExpiry,
            Timestamp.Later(LastExpiry, other.LastExpiry),
            Payload + other.Payload
        );

    public void Encode(PayloadWriter to)
    {
        to.Timestamp(Oldest);
        to.Timestamp(Newest);
        to.Timestamp(FirstExpiry);
        to.Timestamp(LastExpiry);
        to.Int64(Payload);
    }
}
