using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Http;

/// <summary>What came of one attempt of a request: the whole answer, or why there is none.</summary>
internal sealed class Answer
{
    private readonly HttpResponseHeaders? _headers;

    public Answer(HttpResponseMessage response, ReadOnlyMemory<byte> body, Failure? failure)
    {
        _headers = response.Headers;
        Status = response.StatusCode;
        MediaType = Find(response.Content.Headers, "Content-Type") ?? "application/octet-stream";
        Body = body;
        Failure = failure;
    }

    /// <summary>There was no answer.</summary>
    public Answer(Failure failure) => Failure = failure;

    public HttpStatusCode Status { get; }

    public string MediaType { get; } = "";

    public ReadOnlyMemory<byte> Body { get; }

    /// <summary>Null for a success.</summary>
    public Failure? Failure { get; private set; }

    /// <summary>
    /// The version, from the ETag; empty if the answer has none. A proxy that compresses may have made the ETag weak.
    /// </summary>
    public string Version => Header("ETag").AsSpan().TrimStart("W/").Trim('"').ToString();

    /// <summary>When the value expires; null for never.</summary>
    public DateTimeOffset? ExpiresAt =>
        Header(Call.ExpiresAtHeader) is { } time ? DateTimeOffset.Parse(time, CultureInfo.InvariantCulture) : null;

    public string? Header(string name) => _headers is null ? null : Find(_headers, name);

    /// <summary>The same answer with what is known from all attempts.</summary>
    public Answer With(Failure failure)
    {
        var copy = (Answer)MemberwiseClone();
        copy.Failure = failure;
        return copy;
    }

    /// <exception cref="GrainDbException">The request failed.</exception>
    public Answer Require() => Failure is null ? this : throw new GrainDbException(Failure);

    /// <summary>Parses the body of a success.</summary>
    /// <exception cref="GrainDbException">The request failed.</exception>
    public T Read<T>(JsonTypeInfo<T> type)
        where T : class
    {
        return JsonSerializer.Deserialize(Require().Body.Span, type)!;
    }

    /// <summary>
    /// Returns a header as it came. Parsing it would cost time, and change how a stored media type is spelled.
    /// </summary>
    private static string? Find(HttpHeaders headers, string name) =>
        headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : null;
}
