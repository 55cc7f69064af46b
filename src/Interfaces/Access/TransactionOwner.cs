using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Access;

/// <summary>
/// Binds a transaction to the API key that began it, by the last four bytes of its id. So every node can check the
/// owner without a call. There are two forms:
/// <list type="bullet">
/// <item>A <em>mark</em> is a hash of the other bytes and of the key's id. It keeps other keys out of a transaction,
/// but a client can compute it for an id that it has made up. Only a node that cannot sign yet uses it.</item>
/// <item>A <em>signature</em> also depends on the id of the database, which clients do not know.</item>
/// </list>
/// </summary>
internal static class TransactionOwner
{
    /// <summary>Stands for the node in the signature of an interactive transaction.</summary>
    public const string AnyNode = "";

    /// <summary>Stands for the API key in the signature of a transaction of the database itself.</summary>
    public const string Internal = "0";

    private const int SignedBytes = TransactionId.Bytes - sizeof(uint);

    public static TransactionId Mark(TransactionId id, string owner)
    {
        Span<byte> bytes = stackalloc byte[TransactionId.Bytes];
        id.Write(bytes);
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData([.. bytes[..SignedBytes], .. Encoding.UTF8.GetBytes(owner)], digest);
        return WithEnd(id, BinaryPrimitives.ReadUInt32BigEndian(digest));
    }

    public static bool IsMarked(TransactionId id, string owner) => Mark(id, owner) == id;

    /// <param name="id">A random id.</param>
    /// <param name="database">The secret.</param>
    /// <param name="node">
    /// The node that runs a one-request transaction. Such an id may have only 16 random bits left, and nothing notices
    /// if two nodes draw the same. The name makes their signatures differ.
    /// </param>
    /// <param name="owner">The id of the API key.</param>
    public static TransactionId Sign(TransactionId id, Guid database, string node, string owner) =>
        WithEnd(id, Signer.Of(id, database, node).SignatureFor(owner));

    /// <summary>Whether one of these nodes has signed the id for one of these keys. It hashes once a node.</summary>
    public static bool IsSigned(
        TransactionId id,
        Guid database,
        IEnumerable<string> nodes,
        IEnumerable<string> owners
    ) =>
        nodes
            .Select(node => Signer.Of(id, database, node))
            .Any(signer => owners.Any(owner => WithEnd(id, signer.SignatureFor(owner)) == id));

    private static TransactionId WithEnd(TransactionId id, uint end) =>
        id with
        {
            Nonce = (id.Nonce & ~(ulong)uint.MaxValue) | end,
        };

    /// <summary>A multiply-and-shift hash of a key's id, whose numbers are an HMAC of the transaction's id.</summary>
    private readonly record struct Signer(ulong Factor, ulong Offset)
    {
        public static Signer Of(TransactionId id, Guid database, string node)
        {
            Span<byte> bytes = stackalloc byte[TransactionId.Bytes];
            id.Write(bytes);
            byte[] message = [.. bytes[..SignedBytes], .. Encoding.UTF8.GetBytes(node)];
            var digest = HMACSHA256.HashData(database.ToByteArray(), message).AsSpan();
            return new(
                BinaryPrimitives.ReadUInt64BigEndian(digest) | 1,
                BinaryPrimitives.ReadUInt64BigEndian(digest[sizeof(ulong)..])
            );
        }

        /// <summary>A name that is not the id of an API key counts as zero: no request will ask under it.</summary>
        public uint SignatureFor(string owner) =>
            ulong.TryParse(owner, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
                ? unchecked((uint)(((Factor * number) + Offset) >> 32))
                : (uint)(Offset >> 32);
    }
}
