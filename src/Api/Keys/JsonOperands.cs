using System.Buffers;
using System.Buffers.Text;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Api.Keys;

/// <summary>
/// Reads keys and values of operations in JSON bodies. A key is <c>key</c> or <c>key64</c>, or both, as in answers with
/// keys that a URL path cannot contain. A value is <c>value</c>, <c>json</c> or <c>value64</c>. Callers first check the
/// shape, which is the set of members, and then the content.
/// </summary>
internal static class JsonOperands
{
    /// <summary>Checks the shape of an address. Returns what is wrong; null if it is valid.</summary>
    public static string? AddressProblem(string? keyspace, string? key, string? key64) =>
        (keyspace, key, key64) switch
        {
            (null, _, _) => "names no keyspace",
            (_, null, null) => "needs exactly one of key and key64",
            (_, not null, not null) when !IsSame(key, key64) =>
                "needs exactly one of key and key64: here they name different keys",
            _ => null,
        };

    private static bool IsSame(string key, string key64) =>
        KeyDecoder.TryDecodeBase64(key64, KeyRequest.Key64Parameter, out var bytes, out _)
        && bytes.AsSpan().SequenceEqual(Encoding.UTF8.GetBytes(key));

    public static bool HasOneValue(string? value, JsonElement json, string? value64) =>
        CountValues(value, json, value64) == 1;

    public static int CountValues(string? value, JsonElement json, string? value64) =>
        (value is null ? 0 : 1) + (value64 is null ? 0 : 1) + (HasJson(json) ? 1 : 0);

    /// <summary>Reads keyspace and key from an address with a valid shape.</summary>
    /// <exception cref="GrainDbException">
    /// The keyspace or key is invalid, or clients cannot write to the keyspace.
    /// </exception>
    public static (string Keyspace, byte[] Key) Address(string keyspace, string? key, string? key64, bool write)
    {
        KeyAddress.CheckKeyspace(keyspace);
        if (write)
            KeyAddress.RefuseSystem(keyspace);
        var bytes = Bytes(key, key64, KeyRequest.Key64Parameter);
        return KeyDecoder.CheckLength(bytes) is { } wrong ? throw new GrainDbException(wrong) : (keyspace, bytes);
    }

    /// <summary>
    /// Reads bytes from text or, if that is null, from base64url. They can be empty, or longer than a key.
    /// </summary>
    public static byte[] Bytes(string? text, string? base64, string base64Name)
    {
        if (text is not null)
            return Encoding.UTF8.GetBytes(text);
        return KeyDecoder.TryDecodeBase64(base64, base64Name, out var bytes, out var failure)
            ? bytes
            : throw new GrainDbException(failure);
    }

    /// <summary>Reads the bytes of a value with a valid shape.</summary>
    public static byte[] Value(string? value, JsonElement json, string? value64)
    {
        if (HasJson(json))
            return JsonMarshal.GetRawUtf8Value(json).ToArray();
        if (value is not null)
            return Encoding.UTF8.GetBytes(value);
        // Accept both alphabets. This is unambiguous, because they differ only in two characters each.
        var text = value64!.Replace('+', '-').Replace('/', '_');
        var bytes = new byte[Base64Url.GetMaxDecodedLength(text.Length)];
        if (Base64Url.DecodeFromChars(text, bytes, out _, out var written) != OperationStatus.Done)
            throw BadInput.Request("value64 is not base64url.");
        Array.Resize(ref bytes, written);
        return bytes;
    }

    /// <summary>
    /// Reads the value of a put and its media type. By default the media type follows from the form of the value.
    /// </summary>
    public static (byte[] Value, string ContentType) Stored(
        string? value,
        JsonElement json,
        string? value64,
        string? contentType,
        int maxValueBytes
    )
    {
        var bytes = Value(value, json, value64);
        CheckSize(bytes.Length, maxValueBytes);
        var fallback =
            HasJson(json) ? MediaType.Json
            : value is not null ? MediaType.Text
            : "";
        return (bytes, MediaType.Check(contentType, fallback));
    }

    public static void CheckSize(int valueBytes, int maxValueBytes)
    {
        if (valueBytes > maxValueBytes)
            throw BadInput.Of(
                ErrorCode.ValueTooLarge,
                $"The value has {valueBytes} bytes; the limit is {maxValueBytes}."
            );
    }

    private static bool HasJson(JsonElement json) => json.ValueKind != JsonValueKind.Undefined;
}
