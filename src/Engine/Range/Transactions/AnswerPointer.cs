using System.Buffers.Binary;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// What the usual range stores under an idempotency key if another range is the anchor. Only the anchor knows the
/// whole answer. It stores that under a key of its own, in the same commit. See docs/formats/range-records.md.
/// </summary>
/// <param name="Write">The index of the anchor's lowest write. After a split the answer is with that key.</param>
/// <param name="Transaction">The attempt that has committed.</param>
internal readonly record struct AnswerPointer(int Write, TransactionId Transaction)
{
    /// <summary>No <see cref="TransactAnswer"/> begins so.</summary>
    private const byte Mark = 0xff;
    private const int IdOffset = 1 + sizeof(int);
    private const int Bytes = IdOffset + TransactionId.Bytes;

    public static AnswerPointer To(TransactionWork anchor)
    {
        var lowest = Enumerable
            .Range(0, anchor.Writes.Length)
            .MinBy(index => anchor.Writes[index].Key, KeyComparer.Instance);
        return new(anchor.Part!.WritePlaces[lowest], anchor.Transaction);
    }

    /// <summary>Returns null for an answer that is no pointer.</summary>
    public static AnswerPointer? Decode(ReadOnlySpan<byte> answer) =>
        answer is [Mark, ..] and { Length: Bytes }
            ? new(BinaryPrimitives.ReadInt32LittleEndian(answer[1..]), TransactionId.Read(answer[IdOffset..]))
            : null;

    public byte[] Encode()
    {
        var bytes = new byte[Bytes];
        bytes[0] = Mark;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(1), Write);
        Transaction.Write(bytes.AsSpan(IdOffset));
        return bytes;
    }

    /// <summary>Returns the anchor's stamp. Its key meets no other request, so one range judges repetitions.</summary>
    public IdempotencyStamp AtAnchor(IdempotencyStamp stamp) =>
        stamp with
        {
            Key = $"answer of {Transaction}",
            OtherKey = null,
            FollowsUnanswered = false,
        };
}
