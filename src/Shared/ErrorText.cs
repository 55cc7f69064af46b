using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace GrainDb.Shared;

/// <summary>The messages of the failures of client and node, and the keys in all messages.</summary>
internal static class ErrorText
{
    /// <summary>A message counts further keys. The exception has them all.</summary>
    public const int MaxNamedKeys = 3;

    /// <summary>A message shows the start of a longer key.</summary>
    public const int MaxKeyCharacters = 200;

    /// <summary>Such as <c>The value is too large. (value_too_large, NotApplied) Key: 'a' in default.</c></summary>
    public static string Message(string detail, string code, Enum outcome, IEnumerable<object> keys) =>
        $"{detail} ({code}, {outcome}){List(keys)}";

    /// <summary>A sentence to append to a message, with a space before it; empty without keys.</summary>
    public static string List(IEnumerable<object> keys)
    {
        var all = keys.ToList();
        var more = all.Count > MaxNamedKeys ? $" and {all.Count - MaxNamedKeys} more" : "";
        return all.Count == 0
            ? ""
            : $" {(all.Count == 1 ? "Key" : "Keys")}: {string.Join(", ", all.Take(MaxNamedKeys))}{more}.";
    }

    public static string Name(string keyspace, ReadOnlySpan<byte> key) => $"{Quote(key)} in {keyspace}";

    /// <summary>A key on one line, so that it cannot pass for another line of a log.</summary>
    public static string Quote(ReadOnlySpan<byte> key)
    {
        var isText = Utf8.IsValid(key);
        var text = isText ? Encoding.UTF8.GetString(key) : Base64Url.EncodeToString(key);
        if (text.Length > MaxKeyCharacters)
            text = $"{text[..(MaxKeyCharacters - (char.IsLowSurrogate(text[MaxKeyCharacters]) ? 1 : 0))]}…";
        return isText
            ? $"'{string.Concat(text.Select(letter => char.IsControl(letter) ? $"\\u{(int)letter:X4}" : $"{letter}"))}'"
            : $"base64:{text}";
    }

    /// <summary>
    /// Whether an error of a request for one key is about that key. Others are about the keyspace, the caller or the
    /// cluster, and any key would have met them.
    /// </summary>
    public static bool IsAboutKey(string code) =>
        code
            is "invalid_request"
                or "invalid_key"
                or "key_too_large"
                or "value_too_large"
                or "key_not_found"
                or "version_mismatch"
                or "not_an_integer"
                or "too_many_siblings"
                or "snapshot_too_old"
                or "forbidden"
                or "lease_ended";
}
