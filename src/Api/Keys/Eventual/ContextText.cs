using System.Buffers;
using System.Buffers.Text;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Api.Keys.Eventual;

/// <summary>
/// Parses and formats contexts. A client gets one in an answer, and sends it unchanged with its next write of the key.
/// The text is base64url.
/// </summary>
internal static class ContextText
{
    private static readonly SearchValues<char> Alphabet = SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
    );

    public static string Format(ReadOnlyMemory<byte> context) => Base64Url.EncodeToString(context.Span);

    /// <summary>Parses a context; empty for null.</summary>
    public static ReadOnlyMemory<byte> Parse(
        string? text,
        string name,
        ReadOnlyMemory<byte> key,
        IEventualStates states
    )
    {
        if (text is null)
            return default;
        if (text.Length == 0)
            throw BadInput.Request($"{name} is empty; leave it out, or send the context from an earlier response.");
        if (text.Length > Base64Url.GetEncodedLength(EventualLimits.MaxLongContextBytes))
            throw BadInput.Request(
                $"{name} has {text.Length} characters; "
                    + $"a context has at most {Base64Url.GetEncodedLength(EventualLimits.MaxLongContextBytes)}. "
                    + "A removal without one removes what its replica has."
            );
        if (text.AsSpan().IndexOfAnyExcept(Alphabet) is >= 0 and var wrong)
            throw BadInput.Request(
                $"{name} is not base64url at position {wrong}: '{QueryParameters.Shorten(text[wrong..])}'. "
                    + "Send it unchanged from an earlier response."
            );
        var bytes = new byte[Base64Url.GetMaxDecodedLength(text.Length)];
        if (Base64Url.DecodeFromChars(text, bytes, out _, out var written) != OperationStatus.Done)
            throw BadInput.Request(
                $"{name} is not base64url: {text.Length} characters cannot be a complete encoding. "
                    + "Send it unchanged from an earlier response."
            );
        var context = bytes.AsMemory(0, written);
        return states.ProblemOf(context, key) is { } problem
            ? throw BadInput.Request($"{name} is invalid: {problem}.")
            : context;
    }
}
