using System.Globalization;
using System.Text;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Requests;

/// <summary>
/// The query of a request. Unknown, repeated and badly encoded parameters are errors. <c>+</c> means a space, as in
/// form encoding.
/// </summary>
internal sealed class QueryParameters
{
    private static readonly QueryParameters Empty = new([]);
    private readonly List<(string Name, string Encoded)> _parameters;

    private QueryParameters(List<(string Name, string Encoded)> parameters) => _parameters = parameters;

    public static QueryParameters Read(HttpContext context, params ReadOnlySpan<string> known) =>
        Read(RawTarget.Parse(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget).Query, known);

    public static QueryParameters Read(ReadOnlySpan<char> query, params ReadOnlySpan<string> known)
    {
        if (query.IsEmpty)
            return Empty;
        var parameters = new List<(string Name, string Encoded)>();
        foreach (var part in query.Split('&'))
        {
            var pair = query[part];
            if (pair.IsEmpty)
                continue;
            var equals = pair.IndexOf('=');
            var name = Decode("parameter name", equals < 0 ? pair : pair[..equals]);
            if (!known.Contains(name))
                throw BadInput.Request(UnknownParameter(name, known));
            if (parameters.Exists(parameter => parameter.Name == name))
                throw BadInput.Request($"The query parameter '{name}' is given more than once.");
            parameters.Add((name, equals < 0 ? "" : pair[(equals + 1)..].ToString()));
        }

        return new(parameters);
    }

    public bool Has(string name) => Find(name) is not null;

    /// <summary>The decoded text; null when the parameter is absent.</summary>
    public string? Text(string name) => Find(name) is { } encoded ? Decode(name, encoded) : null;

    /// <summary>
    /// Null for the first page of a list. An empty cursor asks for that too, because a form sends its empty fields.
    /// </summary>
    public string? Cursor() => Text("cursor") is [_, ..] text ? text : null;

    public string Required(string name) =>
        Text(name) is { Length: > 0 } text ? text : throw BadInput.Request($"The query parameter '{name}' is missing.");

    public bool Flag(string name, bool otherwise = false) =>
        Text(name) switch
        {
            null => otherwise,
            "false" => false,
            "true" => true,
            var other => throw BadInput.Request(
                $"The query parameter '{name}' is '{Shorten(other)}'; it must be true or false."
            ),
        };

    public int Integer(string name, int otherwise, int least, int most)
    {
        if (Text(name) is not { } text)
            return otherwise;
        return
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value)
            && value >= least
            && value <= most
            ? value
            : throw BadInput.Request(
                $"The query parameter '{name}' is '{Shorten(text)}'; it must be a whole number from {least} to {most}."
            );
    }

    /// <summary>
    /// Reads bytes from <paramref name="name"/> as UTF-8 text, or from <paramref name="name64"/> as base64url; null
    /// without both. They can be empty, and at most as long as a key.
    /// </summary>
    public byte[]? Bytes(string name, string name64)
    {
        var text = Find(name);
        var encoded = Find(name64);
        if (text is not null && encoded is not null)
            throw BadInput.Request($"'{name}' and '{name64}' exclude each other; give only one of them.");
        if (text is not null)
            return KeyDecoder.TryDecodePercent(text, name, plusIsSpace: true, out var bytes, out var failure)
                ? bytes
                : throw new GrainDbException(failure);
        if (encoded is not null)
            return KeyDecoder.TryDecodeBase64(Decode(name64, encoded), name64, out var bytes, out var failure)
                ? bytes
                : throw new GrainDbException(failure);
        return null;
    }

    /// <summary>Shortens input for error messages, so that errors stay small.</summary>
    public static string Shorten(string text) => text.Length <= 64 ? text : $"{text[..64]}…";

    private static string Decode(string name, ReadOnlySpan<char> encoded) =>
        KeyDecoder.TryDecodeText(encoded, name, plusIsSpace: true, out var bytes, out var failure)
            ? Encoding.UTF8.GetString(bytes)
            : throw new GrainDbException(failure);

    private static string UnknownParameter(string name, ReadOnlySpan<string> known) =>
        known.IsEmpty
            ? $"The query parameter '{Shorten(name)}' is not known; this route takes none."
            : $"The query parameter '{Shorten(name)}' is not known; this route takes {string.Join(", ", known!)}.";

    private string? Find(string name)
    {
        foreach (var parameter in _parameters)
        {
            if (parameter.Name == name)
                return parameter.Encoded;
        }

        return null;
    }
}
