using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Access;

/// <summary>
/// Binds an interactive transaction to the API key that began it. The last four bytes of the transaction's id are a
/// hash of the others and of the key's id. So every node can check the owner without a call. The hash needs no secret,
/// because clients choose neither id.
/// </summary>
internal static class TransactionOwner
{
    public static TransactionId Mark(TransactionId id, string owner)
    {
        Span<byte> bytes = stackalloc byte[TransactionId.Bytes];
        id.Write(bytes);
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData([.. bytes[..^sizeof(uint)], .. Encoding.UTF8.GetBytes(owner)], digest);
        return id with { Nonce = (id.Nonce & ~(ulong)uint.MaxValue) | BinaryPrimitives.ReadUInt32BigEndian(digest) };
    }

    public static bool Owns(string owner, TransactionId id) => Mark(id, owner) == id;
}
