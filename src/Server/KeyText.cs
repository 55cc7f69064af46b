using System.Text;
using System.Text.Unicode;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Server;

/// <summary>Converts keys between text and the bytes that the stores take.</summary>
internal static class KeyText
{
    private const int PageRows = 1000;

    /// <summary>Throws where the default would put U+FFFD, which would make different keys the same.</summary>
    private static readonly UTF8Encoding Strict = new(
        encoderShouldEmitUTF8Identifier: false,
        throwOnInvalidBytes: true
    );

    public static byte[] Encode(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Strict.GetBytes(key);
    }

    public static string Decode(ReadOnlyMemory<byte> key) =>
        Utf8.IsValid(key.Span)
            ? Strict.GetString(key.Span)
            : throw new DecoderFallbackException(
                $"The key {ErrorText.Quote(key.Span)} is not UTF-8.",
                key.ToArray(),
                index: 0
            );

    public static KeyWrite Deletion(string key) =>
        new(Encode(key), WriteKind.Delete, Value: default, ContentType: "", WriteCondition.None, TimeToLive: null);

    public static ScanQuery FirstPage(string prefix)
    {
        var start = Encode(prefix);
        if (start.Length > KeyLimits.MaxKeyBytes)
        {
            var detail = $"the prefix has {start.Length} bytes; the limit is {KeyLimits.MaxKeyBytes}";
            var refusal = new GrainDbException(Failure.NotApplied(ErrorCode.KeyTooLarge, detail));
            throw new ArgumentException(refusal.Message, nameof(prefix), refusal);
        }

        return new(
            start,
            ScanQuery.EndOfPrefix(start),
            Timestamp.Zero,
            PageRows,
            Reverse: false,
            KeysOnly: false,
            ResumeKey: null
        );
    }
}
