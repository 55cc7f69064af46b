using System.Buffers;
using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>
/// Payload of a <see cref="RangeRecordType.Prepare"/> record, little-endian except for the id. The prepare timestamp is
/// the record's timestamp.
/// <code>
/// 16  transaction (big-endian)
/// u64 read timestamp | u64 deadline
/// u8  flags            1 idempotency stamp, 2 the first key had a live version, 4 terms
/// u16 participants, each: i64 range; the first is the anchor
/// ... stamp            only with flag 1: <see cref="IdempotencyCodec"/>
/// ... terms            only with flag 4: <see cref="IdempotencyTerms"/>
/// u16 writes, each:    u8 flags: 1 tombstone, 2 time to live, 4 expiry that does not depend on the commit,
///                                8 the tombstone has stored bytes
///                      u16 key length, key
///                      u64 time to live in milliseconds   only with flag 2
///                      u64 expires at                     only with flag 4, which older programs cannot read
///                      u32 stored length, stored bytes    absent for a tombstone without flag 8
/// u16 read keys, each: u16 length, key
/// u16 intervals, each: u16 length, start | u8 1 with an end, 0 without | u16 length, end
/// </code>
/// </summary>
internal static class PrepareCodec
{
    private const byte Stamped = 1;
    private const byte Existed = 2;
    private const byte HasTerms = 4;
    private const byte Tombstone = 1;
    private const byte Lives = 2;
    private const byte Expires = 4;
    private const byte StoresBytes = 8;

    public static void Encode(PreparedTransaction transaction, ArrayBufferWriter<byte> buffer)
    {
        var output = new PayloadWriter(buffer);
        output.Transaction(transaction.Id);
        output.Timestamp(transaction.ReadTimestamp);
        output.Timestamp(transaction.Deadline);
        output.Byte(
            (byte)(
                (transaction.Idempotency is null ? 0 : Stamped)
                | (transaction.Existed ? Existed : 0)
                | (transaction.Terms is null ? 0 : HasTerms)
            )
        );
        output.UInt16(transaction.Participants.Length);
        foreach (var participant in transaction.Participants)
            output.Int64(participant.Value);
        if (transaction.Idempotency is { } stamp)
            IdempotencyCodec.Write(stamp, output);
        transaction.Terms?.Write(output);
        output.UInt16(transaction.Writes.Length);
        foreach (var write in transaction.Writes)
            WriteOne(write, output);
        output.UInt16(transaction.ReadKeys.Length);
        foreach (var key in transaction.ReadKeys)
            WriteKey(key.Span, output);
        output.UInt16(transaction.ReadIntervals.Length);
        foreach (var interval in transaction.ReadIntervals)
        {
            WriteKey(interval.Start, output);
            output.Byte((byte)(interval.End is null ? 0 : 1));
            if (interval.End is { } end)
                WriteKey(end, output);
        }
    }

    /// <summary>Decodes a payload, whose memory the result shares.</summary>
    /// <exception cref="InvalidDataException">The payload is invalid.</exception>
    public static PreparedTransaction Decode(ReadOnlyMemory<byte> payload, Timestamp prepared)
    {
        var input = new PayloadReader(payload, "prepare record");
        var id = input.Transaction();
        var readTimestamp = input.Timestamp();
        var deadline = input.Timestamp();
        var flags = input.Flags(Stamped | Existed | HasTerms);
        var participants = Many(input, reader => new RangeId(reader.Int64()));
        var stamp = (flags & Stamped) != 0 ? IdempotencyCodec.Read(input) : null;
        IdempotencyTerms? terms = (flags & HasTerms) != 0 ? IdempotencyTerms.Read(input) : null;
        var writes = Many(input, ReadOne);
        var readKeys = Many(input, ReadKey);
        var intervals = Many(input, ReadInterval);
        input.End();
        return new(
            id,
            prepared,
            readTimestamp,
            deadline,
            participants,
            writes,
            readKeys,
            intervals,
            stamp,
            (flags & Existed) != 0
        )
        {
            Terms = terms,
        };
    }

    private static void WriteOne(PreparedWrite write, PayloadWriter output)
    {
        var kind =
            !write.IsTombstone ? 0
            : write.Stored.IsEmpty ? Tombstone
            : Tombstone | StoresBytes;
        output.Byte((byte)(kind | (write.LifeMilliseconds == 0 ? 0 : Lives) | (write.Expiry.IsZero ? 0 : Expires)));
        WriteKey(write.Key.Span, output);
        if (write.LifeMilliseconds != 0)
            output.Int64(write.LifeMilliseconds);
        if (!write.Expiry.IsZero)
            output.Timestamp(write.Expiry);
        if (kind == Tombstone)
            return;
        output.Int32(write.Stored.Length);
        output.Bytes(write.Stored.Span);
    }

    private static PreparedWrite ReadOne(PayloadReader input)
    {
        var flags = input.Flags(Tombstone | Lives | Expires | StoresBytes);
        var key = ReadKey(input);
        var life = (flags & Lives) != 0 ? input.Int64() : 0;
        var expiry = (flags & Expires) != 0 ? input.Timestamp() : Timestamp.Zero;
        var tombstone = (flags & Tombstone) != 0;
        if (life < 0 || (tombstone && life != 0))
            throw new InvalidDataException($"a prepare record has an invalid time to live of {life} ms");
        return new(key, tombstone, life, tombstone && (flags & StoresBytes) == 0 ? default : input.Bytes(input.Int32()))
        {
            Expiry = expiry,
        };
    }

    private static RoutingInterval ReadInterval(PayloadReader input) =>
        new(ReadKey(input).ToArray(), input.Flags(1) == 1 ? ReadKey(input).ToArray() : null);

    private static void WriteKey(ReadOnlySpan<byte> key, PayloadWriter output)
    {
        output.UInt16(key.Length);
        output.Bytes(key);
    }

    private static ReadOnlyMemory<byte> ReadKey(PayloadReader input)
    {
        var length = input.UInt16();
        return length <= MvccLimits.MaxKeyBytes
            ? input.Bytes(length)
            : throw new InvalidDataException(
                $"a prepare record has a key of {length} bytes; the limit is {MvccLimits.MaxKeyBytes}"
            );
    }

    private static T[] Many<T>(PayloadReader input, Func<PayloadReader, T> read)
    {
        var items = new T[input.UInt16()];
        for (var i = 0; i < items.Length; i++)
            items[i] = read(input);
        return items;
    }
}
