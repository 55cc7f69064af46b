using System.Buffers.Text;
using System.Security.Cryptography;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Access;

/// <summary>
/// Encrypts the scan cursors of API keys with scopes. A cursor contains the key at which the scan goes on. In a
/// hash-partitioned keyspace that can be any key, also one outside the scope. The text is base64url of nonce, tag and
/// ciphertext of AES-GCM.
/// </summary>
internal static class SealedCursor
{
    private const int NonceBytes = 12;
    private const int TagBytes = 16;
    private const int HeaderBytes = NonceBytes + TagBytes;

    public static string Seal(Caller? caller, string cursor)
    {
        if (caller?.Key.Scopes is null)
            return cursor;
        var plain = Base64Url.DecodeFromChars(cursor);
        var bytes = new byte[HeaderBytes + plain.Length].AsSpan();
        RandomNumberGenerator.Fill(bytes[..NonceBytes]);
        using var aes = new AesGcm(caller.Key.CursorKey, TagBytes);
        aes.Encrypt(bytes[..NonceBytes], plain, bytes[HeaderBytes..], bytes[NonceBytes..HeaderBytes]);
        return Base64Url.EncodeToString(bytes);
    }

    public static string Open(Caller? caller, string text)
    {
        const string Invalid = "The cursor is invalid; use the cursor of the previous page, with the same API key.";
        if (caller?.Key.Scopes is null)
            return text;
        try
        {
            var bytes = Base64Url.DecodeFromChars(text).AsSpan();
            if (bytes.Length < HeaderBytes)
                throw BadInput.Request(Invalid);
            var plain = new byte[bytes.Length - HeaderBytes];
            using var aes = new AesGcm(caller.Key.CursorKey, TagBytes);
            aes.Decrypt(bytes[..NonceBytes], bytes[HeaderBytes..], bytes[NonceBytes..HeaderBytes], plain);
            return Base64Url.EncodeToString(plain);
        }
        catch (Exception exception) when (exception is FormatException or AuthenticationTagMismatchException)
        {
            throw BadInput.Request(Invalid);
        }
    }
}
