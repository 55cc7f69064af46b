using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace GrainDb.Api.Keys;

/// <summary>
/// Parses and formats <c>ETag</c>, <c>If-Match</c> and <c>If-None-Match</c>. A version has 16 hex digits in quotes.
/// Writes support one version or <c>*</c>. Reads also support lists. Unlike in RFC 9110, a weak tag matches in
/// <c>If-Match</c> too: a proxy that compresses makes the tag weak, but it still names exactly one version.
/// </summary>
internal static class EntityTags
{
    private const int QuotedLength = 18;

    public static string Format(Timestamp version) => $"\"{version}\"";

    public static bool AreSent(IHeaderDictionary headers) => headers.IfMatch.Count > 0 || headers.IfNoneMatch.Count > 0;

    /// <summary>For requests with several keys. Their callers must not believe that the writes were guarded.</summary>
    public static void Refuse(IHeaderDictionary headers)
    {
        if (AreSent(headers))
            throw BadInput.Request(
                "If-Match and If-None-Match are only for single keys. Put conditions into the body."
            );
    }

    /// <summary>Reads the condition of a write from its headers.</summary>
    /// <exception cref="Interfaces.Errors.GrainDbException">
    /// The headers are malformed or contradict each other.
    /// </exception>
    public static WriteCondition ReadWriteCondition(IHeaderDictionary headers)
    {
        var ifMatch = Headers.Single(headers.IfMatch, "If-Match");
        var ifNoneMatch = Headers.Single(headers.IfNoneMatch, "If-None-Match");
        return ParseWriteCondition(ifMatch, ifNoneMatch, quoted: true);
    }

    /// <summary>
    /// Parses the condition of a write, from headers or from an operation of a batch, where quotes are optional.
    /// </summary>
    public static WriteCondition ParseWriteCondition(string? ifMatch, string? ifNoneMatch, bool quoted)
    {
        if (ifMatch is null && ifNoneMatch is null)
            return WriteCondition.None;
        if (ifMatch is not null && ifNoneMatch is not null)
            throw BadInput.Request("If-Match and If-None-Match exclude each other on a write; give only one of them.");
        if (ifNoneMatch is not null)
        {
            return ifNoneMatch.AsSpan().Trim() is "*"
                ? new WriteCondition(ConditionKind.NotExists, Timestamp.Zero)
                : throw BadInput.Request(
                    $"If-None-Match is '{QueryParameters.Shorten(ifNoneMatch)}'; "
                        + "on a write it must be *, which means that the key must not exist."
                );
        }

        var match = ifMatch.AsSpan().Trim();
        if (match is "*")
            return new WriteCondition(ConditionKind.Exists, Timestamp.Zero);
        if (TryParseVersion(match is ['W', '/', '"', ..] ? match[2..] : match, quoted, out var version))
            return new WriteCondition(ConditionKind.VersionEquals, version);
        throw BadInput.Request(
            $"If-Match is '{QueryParameters.Shorten(ifMatch!)}'; it must be * or one version: "
                + "16 hex digits in quotes, as in ETag."
        );
    }

    /// <summary>Reads the precondition of a read from its headers; null without one.</summary>
    public static ReadPrecondition? ReadPrecondition(IHeaderDictionary headers)
    {
        if (!AreSent(headers))
            return null;
        return new(
            ParseList(headers.IfMatch, HeaderNames.IfMatch),
            ParseList(headers.IfNoneMatch, HeaderNames.IfNoneMatch)
        );
    }

    private static EntityTagList? ParseList(StringValues values, string name)
    {
        if (values.Count == 0)
            return null;
        if (string.IsNullOrWhiteSpace(values))
            return new EntityTagList(Any: false, []);
        if (!EntityTagHeaderValue.TryParseStrictList(values!, out var tags))
            throw BadInput.Request(
                $"{name} is '{QueryParameters.Shorten(values!)}'; "
                    + "it must be * or versions in quotes, separated by commas."
            );
        var versions = new List<Timestamp>();
        foreach (var tag in tags)
        {
            // Ignore tags that are not versions, because they match nothing.
            if (TryParseVersion(tag.Tag, quoted: true, out var version))
                versions.Add(version);
        }

        return new EntityTagList(tags.Contains(EntityTagHeaderValue.Any), versions);
    }

    /// <summary>Parses a version: 16 hex digits. With <paramref name="quoted"/> it must be in quotes.</summary>
    public static bool TryParseVersion(ReadOnlySpan<char> text, bool quoted, out Timestamp version)
    {
        version = default;
        if (text.Length == QuotedLength && text[0] == '"' && text[^1] == '"')
            text = text[1..^1];
        else if (quoted)
            return false;
        return Timestamp.TryParse(text.ToString(), out version) && !version.IsZero;
    }
}

/// <summary>A parsed list of entity tags.</summary>
/// <param name="Any"><c>*</c>.</param>
/// <param name="Versions">The versions among the tags.</param>
internal sealed record EntityTagList(bool Any, IReadOnlyList<Timestamp> Versions)
{
    public bool Matches(Timestamp version) => Any || Versions.Contains(version);
}

/// <summary>The precondition of a read.</summary>
/// <param name="IfMatch">The answer is 412 unless one of these matches the version.</param>
/// <param name="IfNoneMatch">The answer is 304 if one of these matches the version.</param>
internal sealed record ReadPrecondition(EntityTagList? IfMatch, EntityTagList? IfNoneMatch)
{
    /// <summary>Whether <c>If-Match</c> does not match the version.</summary>
    public bool Refuses(Timestamp version) => IfMatch is not null && !IfMatch.Matches(version);

    /// <summary>Whether the client already has this version.</summary>
    public bool IsNotModified(Timestamp version) => IfNoneMatch is not null && IfNoneMatch.Matches(version);
}
