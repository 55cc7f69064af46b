using System.Buffers.Binary;
using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// The row that each transaction of an indexer checks. Without <see cref="Doing"/> and <see cref="ChunkEnd"/>, the
/// entries are exactly those of the keys below <see cref="Built"/>, at the timestamp <see cref="Done"/>. Only keys
/// in <see cref="Stale"/> that are gone by then may have further ones.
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
        Widening = 5,
        WideningToLenient = 6,
        LenientBuilding = 7,
        LenientComplete = 8;

    /// <summary>No state: the <see cref="ChunkEnd"/> follows behind its length, and then a state.</summary>
    private const byte HasChunk = 9;

    /// <summary>No states either: <see cref="Passed"/> or <see cref="Sweeping"/> follows, and then a state.</summary>
    private const byte HasPassed = 10,
        HasSweeping = 11;

    private const int HeadBytes = 1 + (2 * sizeof(ulong));
    private const int StaleHeadBytes = 1 + sizeof(ulong) + (2 * sizeof(ushort));

    /// <summary>
    /// From this routing key on, keys have only the entries that release 0.4.0 writes; null if all have those of every
    /// dialect. It moves only when the build is complete.
    /// </summary>
    public byte[]? NarrowFrom { get; init; }

    /// <summary>
    /// From this routing key on, keys lack their <see cref="LenientEntries"/>; null if all have them. It moves only
    /// when all keys are wide. While it is empty, nodes of 0.7.0 can read the row.
    /// </summary>
    public byte[]? StrictFrom { get; init; }

    /// <summary>
    /// The keys from <see cref="Built"/> up to this routing key may have some of their entries, so no step may run
    /// before they have all. Empty for all further keys; null for none. Nodes of 0.7.0 cannot read such a row.
    /// </summary>
    public byte[]? ChunkEnd { get; init; }

    /// <summary>The large deletions that steps have passed since the last sweep began; null for none.</summary>
    public StaleKeys? Passed { get; init; }

    /// <summary>What is left of the sweep that is under way; null for none.</summary>
    public StaleKeys? Sweeping { get; init; }

    /// <summary>Covers both. Nodes of 0.7.0 can read the row only while it is null.</summary>
    public StaleKeys? Stale => StaleKeys.Union(Sweeping, Passed);

    /// <inheritdoc cref="IndexProgress.LenientMarks"/>
    public int LenientMarks { get; init; }

    /// <summary>The routing key at which the build or a widening goes on; null if nothing is left.</summary>
    public byte[]? NextKey => Built ?? NarrowFrom ?? StrictFrom;

    private byte State =>
        (StrictFrom, NarrowFrom) switch
        {
            (null, _) => Built is null ? LenientComplete : LenientBuilding,
            ([_, ..], _) => WideningToLenient,
            (_, null) => Built is null ? Complete : Building,
            (_, []) => Built is null ? NarrowComplete : NarrowBuilding,
            _ => Widening,
        };

    /// <exception cref="InvalidDataException">A newer program wrote it.</exception>
    public static ProgressRow Decode(ReadOnlySpan<byte> value)
    {
        if (value is [HasPassed or HasSweeping, ..])
            return DecodeWithStale(value);
        if (value is [HasChunk, var high, var low, .. var rest] && (high << 8) + low is var end && end < rest.Length)
            return Decode(rest[end..]) with { ChunkEnd = rest[..end].ToArray() };
        if (value is not [>= NarrowBuilding and <= LenientComplete and var state, ..] || value.Length < LengthOf(state))
            throw UnknownFormat();
        var key = value[LengthOf(state)..].ToArray();
        return new(
            new(BinaryPrimitives.ReadUInt64BigEndian(value[1..])),
            new(BinaryPrimitives.ReadUInt64BigEndian(value[9..])),
            state is NarrowBuilding or Building or LenientBuilding ? key : null
        )
        {
            NarrowFrom = state switch
            {
                NarrowBuilding or NarrowComplete => [],
                Widening => key,
                _ => null,
            },
            StrictFrom = state switch
            {
                LenientBuilding or LenientComplete => null,
                WideningToLenient => key,
                _ => [],
            },
            LenientMarks = state < WideningToLenient ? 0 : BinaryPrimitives.ReadUInt16BigEndian(value[HeadBytes..]),
        };
    }

    public byte[] Encode()
    {
        var head = new byte[LengthOf(State)];
        head[0] = State;
        BinaryPrimitives.WriteUInt64BigEndian(head.AsSpan(1), Done.Value);
        BinaryPrimitives.WriteUInt64BigEndian(head.AsSpan(9), Doing.Value);
        if (head.Length > HeadBytes)
            BinaryPrimitives.WriteUInt16BigEndian(head.AsSpan(HeadBytes), (ushort)LenientMarks);
        byte[] chunk = ChunkEnd is { Length: var end } ? [HasChunk, (byte)(end >> 8), (byte)end, .. ChunkEnd] : [];
        return [.. Encode(HasPassed, Passed), .. Encode(HasSweeping, Sweeping), .. chunk, .. head, .. NextKey ?? []];
    }

    /// <summary>Whether a routing key lies before an end, which is null for none.</summary>
    public static bool IsBelow(ReadOnlySpan<byte> routingKey, byte[]? end) =>
        end is null || routingKey.SequenceCompareTo(end) < 0;

    public bool HasBuilt(ReadOnlySpan<byte> routingKey) => IsBelow(routingKey, Built);

    /// <summary>The entries that a key has, once the build has passed it.</summary>
    public EntrySet EntriesAt(ReadOnlySpan<byte> routingKey)
    {
        if (!IsBelow(routingKey, NarrowFrom))
            return EntrySet.Narrow;
        return IsBelow(routingKey, StrictFrom) ? EntrySet.Lenient : EntrySet.Wide;
    }

    /// <summary>The row while a build writes the entries of the keys up to a routing key; null for all.</summary>
    public ProgressRow Writing(byte[]? routingKey) =>
        ChunkGoesBeyond(routingKey) ? this : this with { ChunkEnd = routingKey ?? [] };

    /// <summary>The row when <see cref="NextKey"/> has come to a routing key; null for the end.</summary>
    public ProgressRow Reaching(byte[]? routingKey)
    {
        if (Built is not null)
            return this with { Built = routingKey, ChunkEnd = ChunkGoesBeyond(routingKey) ? ChunkEnd : null };
        return NarrowFrom is not null ? this with { NarrowFrom = routingKey } : this with { StrictFrom = routingKey };
    }

    /// <summary>What the row says of the entries at a timestamp at which it is current.</summary>
    public IndexProgress At(Timestamp seen) =>
        new()
        {
            IsBuilt = Built is null,
            IsWide = NarrowFrom is null,
            IsLenient = StrictFrom is null,
            LenientMarks = LenientMarks,
            HasStaleEntries = Stale is not null,
            Done = Done,
            UnchangedSince = Done,
            EntriesAt = Doing.IsZero ? seen : Timestamp.Zero,
        };

    private static byte[] Encode(byte tag, StaleKeys? keys)
    {
        if (keys is null)
            return [];
        var head = new byte[StaleHeadBytes];
        head[0] = tag;
        BinaryPrimitives.WriteUInt64BigEndian(head.AsSpan(1), keys.Since.Value);
        BinaryPrimitives.WriteUInt16BigEndian(head.AsSpan(9), (ushort)keys.Start.Length);
        BinaryPrimitives.WriteUInt16BigEndian(head.AsSpan(11), (ushort)keys.End.Length);
        return [.. head, .. keys.Start, .. keys.End];
    }

    private static ProgressRow DecodeWithStale(ReadOnlySpan<byte> value)
    {
        if (value.Length < StaleHeadBytes)
            throw UnknownFormat();
        var startEnds = StaleHeadBytes + BinaryPrimitives.ReadUInt16BigEndian(value[9..]);
        var endEnds = startEnds + BinaryPrimitives.ReadUInt16BigEndian(value[11..]);
        if (value.Length < endEnds)
            throw UnknownFormat();
        var since = new Timestamp(BinaryPrimitives.ReadUInt64BigEndian(value[1..]));
        var keys = new StaleKeys(
            since,
            value[StaleHeadBytes..startEnds].ToArray(),
            value[startEnds..endEnds].ToArray()
        );
        var row = Decode(value[endEnds..]);
        return value[0] == HasPassed ? row with { Passed = keys } : row with { Sweeping = keys };
    }

    private static InvalidDataException UnknownFormat() => new("the progress of an index has an unknown format");

    /// <summary>The bytes before the routing key.</summary>
    private static int LengthOf(byte state) => HeadBytes + (state < WideningToLenient ? 0 : sizeof(ushort));

    private bool ChunkGoesBeyond(byte[]? routingKey) =>
        routingKey is not null && ChunkEnd is not null && (ChunkEnd is [] || IsBelow(routingKey, ChunkEnd));
}
