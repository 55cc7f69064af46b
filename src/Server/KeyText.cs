using System.Text;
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

    public static string Decode(ReadOnlyMemory<byte> key) => Strict.GetString(key.Span);

    public static KeyWrite Deletion(string key) =>
        new(Encode(key), WriteKind.Delete, Value: default, ContentType: "", WriteCondition.None, TimeToLive: null);

    public static ScanQuery FirstPage(string prefix)
    {
        var start = Encode(prefix);
        if (start.Length > KeyLimits.MaxKeyBytes)
            throw new ArgumentException(
                $"the prefix has {start.Length} bytes; the limit is {KeyLimits.MaxKeyBytes}",
                nameof(prefix)
            );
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
