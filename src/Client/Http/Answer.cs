using System.Buffers.Text;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Shared.Bundles;

namespace GrainDb.Client.Http;

/// <summary>What came of one attempt of a request: the whole answer, or why there is none.</summary>
internal sealed class Answer
{
    private readonly HttpResponseHeaders? _headers;
    private readonly BundlePart _part;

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

    private Answer(BundlePart part, HttpStatusCode status)
    {
        (_part, Status, Body) = (part, status, part.Body);
        MediaType = Header("Content-Type") ?? "application/octet-stream";
        if (IsSuccess(status))
            return;
        var retryAfter = TimeSpan.FromSeconds(
            int.TryParse(Header("Retry-After"), CultureInfo.InvariantCulture, out var seconds) ? seconds : 0
        );
        Failure = Failure.Read(status, retryAfter, MediaType, Body.Span);
    }

    /// <summary>The request ran in a bundle, which has no room for its answer.</summary>
    public static Answer LeftOut { get; } =
        new(Failure.Unanswered("The answer was too long for a bundle.") with { IsOfEndpoint = false });

    public HttpStatusCode Status { get; }

    public string MediaType { get; } = "";

    public ReadOnlyMemory<byte> Body { get; }

    /// <summary>Null for a success.</summary>
    public Failure? Failure { get; private set; }

    /// <summary>Whether the write's condition did not hold, and no attempt of it can take effect.</summary>
    public bool IsMismatch => Failure is { Code: Failure.VersionMismatch, Outcome: Outcome.NotApplied };

    /// <summary>
    /// The version, from the ETag; empty if the answer has none. A proxy that compresses may have made the ETag weak.
    /// </summary>
    public string Version => Header("ETag").AsSpan().TrimStart("W/").Trim('"').ToString();

    /// <summary>The digest of the lease with which the value was put; null for none.</summary>
    public string? LeaseDigest => Header("GrainDb-Lease-Digest");

    /// <summary>When the value expires; null for never.</summary>
    public DateTimeOffset? ExpiresAt =>
        Header(Call.ExpiresAtHeader) is { } time ? DateTimeOffset.Parse(time, CultureInfo.InvariantCulture) : null;

    public static async Task<Answer> ReadAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        var body = await response.Content.ReadAsByteArrayAsync(cancellationToken);
        if (IsSuccess(response.StatusCode))
            return new(response, body, failure: null);
        var retryAfter = response.Headers.RetryAfter?.Delta ?? TimeSpan.Zero;
        return new(
            response,
            body,
            Failure.Read(response.StatusCode, retryAfter, response.Content.Headers.ContentType?.MediaType, body)
        );
    }

    /// <summary>Reads an answer of a bundle; null if it has no status.</summary>
    public static Answer? Of(BundlePart part) =>
        part.Head.IsEmpty ? LeftOut
        : Utf8Parser.TryParse(part.Head.Span, out int status, out _) ? new(part, (HttpStatusCode)status)
        : null;

    public string? Header(string name) => _headers is null ? _part.FindHeader(name) : Find(_headers, name);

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

    private static bool IsSuccess(HttpStatusCode status) =>
        status is (>= HttpStatusCode.OK and <= HttpStatusCode.MultipleChoices) or HttpStatusCode.NotModified;
}
