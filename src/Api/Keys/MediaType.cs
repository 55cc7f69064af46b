using System.Buffers;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Keys;

/// <summary>Checks the media types of values. They are stored and returned unchanged.</summary>
internal static class MediaType
{
    /// <summary>The type in answers for a value without one.</summary>
    public const string Default = "application/octet-stream";

    /// <summary>The default type of text in a JSON body.</summary>
    public const string Text = "text/plain; charset=utf-8";

    /// <summary>The default type of JSON in a JSON body.</summary>
    public const string Json = "application/json";

    private static readonly SearchValues<char> TokenCharacters = SearchValues.Create(
        "!#$%&'*+-.^_`|~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
    );

    /// <summary>
    /// Checks a type and returns the one to store; <paramref name="fallback"/> if none was given. A range such as
    /// <c>text/*</c> names no type, so it counts as none.
    /// </summary>
    /// <exception cref="Interfaces.Errors.GrainDbException">It is not a media type, or too long.</exception>
    public static string Check(string? contentType, string fallback = "")
    {
        if (string.IsNullOrEmpty(contentType))
            return contentType ?? fallback;
        if (contentType.Length > KeyLimits.MaxContentTypeBytes)
            throw BadInput.Request(
                $"Content-Type has {contentType.Length} bytes; the limit is {KeyLimits.MaxContentTypeBytes}."
            );
        if (!IsServable(contentType))
            throw BadInput.Request(
                $"Content-Type is '{QueryParameters.Shorten(contentType)}'; it must be a media type like text/plain."
            );
        return EssenceOf(contentType) is ['*', '/', ..] or [.., '/', '*'] ? fallback : contentType;
    }

    /// <summary>Returns the type for an answer; the default if the stored one is not valid in a header.</summary>
    public static string ToServe(string stored) =>
        stored is Default or Json or Text || IsServable(stored) ? stored : Default;

    /// <remarks>
    /// Not by <c>MediaTypeHeaderValue</c>: that refuses parameters that clients send and that were stored, such as a
    /// URL without quotes, and allocates for every value that is read.
    /// </remarks>
    private static bool IsServable(ReadOnlySpan<char> contentType)
    {
        var essence = EssenceOf(contentType);
        var slash = essence.IndexOf('/');
        return slash > 0
            && slash < essence.Length - 1
            && !essence[..slash].ContainsAnyExcept(TokenCharacters)
            && !essence[(slash + 1)..].ContainsAnyExcept(TokenCharacters)
            && !contentType.ContainsAnyExceptInRange(' ', '~');
    }

    private static ReadOnlySpan<char> EssenceOf(ReadOnlySpan<char> contentType)
    {
        var semicolon = contentType.IndexOf(';');
        return (semicolon < 0 ? contentType : contentType[..semicolon]).Trim();
    }
}
