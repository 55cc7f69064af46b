using System.Security.Cryptography;
using System.Text;
using GrainDb.Interfaces.Access;

namespace GrainDb.Api.Access;

/// <summary>
/// The text that the holder of an API key sends: <c>gdb_</c>, the key's id, <c>_</c>, and 256 random bits in hex.
/// Nobody can guess those, so a fast hash without a salt protects the stored form.
/// </summary>
internal static class ApiKeySecret
{
    private const string Prefix = "gdb_";
    private const int IdLength = 16;
    private const int RandomLength = 64;
    private const int CursorKeyBytes = 32;
    private static readonly int Length = Prefix.Length + IdLength + 1 + RandomLength;

    public static (ApiKey Key, string Secret) Create(string name, Role role, TimeProvider time)
    {
        var id = RandomNumberGenerator.GetHexString(IdLength, lowercase: true);
        var secret = $"{Prefix}{id}_{RandomNumberGenerator.GetHexString(RandomLength, lowercase: true)}";
        return (
            new ApiKey(
                id,
                name,
                role,
                SHA256.HashData(Encoding.ASCII.GetBytes(secret)),
                RandomNumberGenerator.GetBytes(CursorKeyBytes),
                time.GetUtcNow()
            ),
            secret
        );
    }

    /// <summary>Returns the id in a secret; null if the text does not have the form of one.</summary>
    public static string? IdOf(ReadOnlySpan<char> text) =>
        text.Length == Length && text.StartsWith(Prefix, StringComparison.Ordinal)
            ? text.Slice(Prefix.Length, IdLength).ToString()
            : null;

    public static bool Matches(ApiKey key, ReadOnlySpan<char> text)
    {
        Span<byte> bytes = stackalloc byte[Length];
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        if (!Encoding.ASCII.TryGetBytes(text, bytes, out var written))
            return false;
        SHA256.HashData(bytes[..written], hash);
        return CryptographicOperations.FixedTimeEquals(hash, key.Hash);
    }
}
