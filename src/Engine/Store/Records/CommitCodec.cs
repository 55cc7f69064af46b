using System.Buffers;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Records;

/// <summary>
/// Payload of a <see cref="RangeRecordType.Commit"/> record: the writes of a commit that the range remembers by its
/// transaction, by an idempotency key, or by both. The commit timestamp is the record's timestamp.
/// <code>
/// u8  flags           1 transaction, 2 idempotency stamp, 4 the first key had a live version, 8 other participants,
///                     16 terms, 32 a step of the deletion of an interval
/// 16  transaction     only with flag 1 (big-endian)
/// u64 deadline        only with flag 1: of the transaction
/// u16 participants, each: i64 range   only with flag 8, which requires flag 1: the other participants,
///                                     which have prepared and wait for this decision
/// ... stamp           only with flag 2: <see cref="IdempotencyCodec"/>
/// ... terms           only with flag 16: <see cref="IdempotencyTerms"/>
/// ... writes          as in <see cref="RangeWriteCodec"/>
/// </code>
/// </summary>
internal static class CommitCodec
{
    private const byte HasTransaction = 1;
    private const byte HasStamp = 2;
    private const byte HasExisted = 4;
    private const byte HasOthers = 8;
    private const byte HasTerms = 16;
    private const byte OfInterval = 32;

    /// <summary>How a commit can be found again later.</summary>
    /// <param name="Transaction">The transaction; none if the commit belongs to no transaction.</param>
    /// <param name="Deadline">The transaction's deadline.</param>
    /// <param name="Stamp">The idempotency stamp; null for none.</param>
    /// <param name="Existed">Whether the first key had a live version before.</param>
    /// <param name="Others">The other participants of the transaction.</param>
    internal readonly record struct Head(
        TransactionId Transaction,
        Timestamp Deadline,
        IdempotencyStamp? Stamp,
        bool Existed,
        params RangeId[] Others
    )
    {
        /// <summary>How the stamp is remembered; null without one, or if some replica could not read that.</summary>
        public IdempotencyTerms? Terms { get; init; }

        /// <summary>Whether it is a step of the deletion of an interval. Nodes of 0.7.0 cannot read that.</summary>
        public bool IsOfInterval { get; init; }
    }

    public static void Encode(Head head, CommitWrites writes, Timestamp commit, ArrayBufferWriter<byte> buffer)
    {
        var output = new PayloadWriter(buffer);
        output.Byte(
            (byte)(
                (head.Transaction.IsNone ? 0 : HasTransaction)
                | (head.Stamp is null ? 0 : HasStamp)
                | (head.Existed ? HasExisted : 0)
                | (head.Others.Length == 0 ? 0 : HasOthers)
                | (head.Terms is null ? 0 : HasTerms)
                | (head.IsOfInterval ? OfInterval : 0)
            )
        );
        if (!head.Transaction.IsNone)
        {
            output.Transaction(head.Transaction);
            output.Timestamp(head.Deadline);
        }

        if (head.Others.Length > 0)
        {
            output.UInt16(head.Others.Length);
            foreach (var other in head.Others)
                output.Int64(other.Value);
        }

        if (head.Stamp is not null)
            IdempotencyCodec.Write(head.Stamp, output);
        head.Terms?.Write(output);
        if (writes.Packed is { } packed)
            RangeWriteCodec.EncodePacked(packed, commit, buffer);
        else
            RangeWriteCodec.Encode(writes.Ordinary, commit, buffer);
    }

    /// <exception cref="InvalidDataException">
    /// The payload is invalid. The writes are only checked when they are enumerated.
    /// </exception>
    public static (Head Head, IEnumerable<RangeWriteCodec.Entry> Writes) Decode(ReadOnlyMemory<byte> payload)
    {
        var input = new PayloadReader(payload, "commit record");
        var flags = input.Flags(HasTransaction | HasStamp | HasExisted | HasOthers | HasTerms | OfInterval);
        if ((flags & HasOthers) != 0 && (flags & HasTransaction) == 0)
            throw new InvalidDataException("a commit record has other participants but no transaction");
        var (id, deadline) = (flags & HasTransaction) != 0 ? (input.Transaction(), input.Timestamp()) : default;
        var others = new RangeId[(flags & HasOthers) != 0 ? input.UInt16() : 0];
        for (var i = 0; i < others.Length; i++)
            others[i] = new RangeId(input.Int64());
        var stamp = (flags & HasStamp) != 0 ? IdempotencyCodec.Read(input) : null;
        var head = new Head(id, deadline, stamp, (flags & HasExisted) != 0, others)
        {
            Terms = (flags & HasTerms) != 0 ? IdempotencyTerms.Read(input) : null,
            IsOfInterval = (flags & OfInterval) != 0,
        };
        return (head, RangeWriteCodec.Decode(input));
    }
}
