using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Wire;
using GrainDb.Shared.Bundles;
using GrainDb.Shared.Rows;

namespace GrainDb.Client.Http;

/// <summary>What came of one attempt of a request: the whole answer, or why there is none.</summary>
internal sealed class Answer
{
    /// <summary>Enough for a full page. The pool should not keep the longer one that a huge value makes.</summary>
    private const int MaxRentedBytes = 8 << 20;

    private readonly HttpResponseHeaders? _headers;
    private readonly BundlePart _part;
    private RowFrame? _rows;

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
        Failure = Problems.Read(status, retryAfter, MediaType, Body.Span);
    }

    /// <summary>The request ran in a bundle, which has no room for its answer.</summary>
    public static Answer LeftOut { get; } =
        new(Failure.Unanswered("The response was too long for a bundle.") with { IsOfEndpoint = false });

    public HttpStatusCode Status { get; }

    public string MediaType { get; } = "";

    public ReadOnlyMemory<byte> Body { get; }

    /// <summary>Returns a rented <see cref="Body"/> to its pool; null for any other. Call it at most once.</summary>
    public Action? Release { get; private init; }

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
            Problems.Read(response.StatusCode, retryAfter, response.Content.Headers.ContentType?.MediaType, body)
        );
    }

    /// <summary>
    /// Reads the body into pooled memory. A new array for each page of a long scan would lie in the large object heap,
    /// so that every second page would cause a full garbage collection of the application.
    /// </summary>
    public static async Task<Answer> RentAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        if (
            !IsSuccess(response.StatusCode)
            || response.Content.Headers.ContentLength is not (<= MaxRentedBytes and var length)
        )
            return await ReadAsync(response, cancellationToken);
        var rented = ArrayPool<byte>.Shared.Rent((int)length);
        var body = rented.AsMemory(0, (int)length);
        await (await response.Content.ReadAsStreamAsync(cancellationToken)).ReadExactlyAsync(body, cancellationToken);
        return new(response, body, failure: null) { Release = () => ArrayPool<byte>.Shared.Return(rented) };
    }

    /// <summary>Reads an answer of a bundle; null if it has no status.</summary>
    public static Answer? Of(BundlePart part) =>
        part.Head.IsEmpty ? LeftOut
        : Utf8Parser.TryParse(part.Head.Span, out int status, out _) ? new(part, (HttpStatusCode)status)
        : null;

    public string? Header(string name) => _headers is null ? _part.FindHeader(name) : Find(_headers, name);

    /// <summary>Lets a session see what this answer has seen.</summary>
    public void Advance(Session session)
    {
        if (
            Header("GrainDb-Session") is { } token
            && (Header("GrainDb-Commit-Timestamp") ?? Header("GrainDb-Read-Timestamp")) is { } timestamp
        )
            session.Advance(token, timestamp);
    }

    /// <summary>The same answer with what is known from all attempts.</summary>
    public Answer With(Failure failure)
    {
        var copy = (Answer)MemberwiseClone();
        copy.Failure = failure;
        return copy;
    }

    /// <summary>
    /// Checks the answer to a call that accepts rows. A frame that is damaged or cut off counts as no answer, so the
    /// call is repeated as after a broken connection. Other calls must not do this, because a stored value can have any
    /// media type.
    /// </summary>
    public Answer OpenRows(Endpoints.Endpoint from)
    {
        if (Failure is not null || !MediaType.StartsWith(RowFormat.MediaType, StringComparison.OrdinalIgnoreCase))
            return this;
        try
        {
            _rows = RowFrame.Open(Body);
            return this;
        }
        catch (InvalidDataException damage)
        {
            return new(Failure.Unanswered($"A page from {from} is damaged or cut off. {damage.Message}"));
        }
    }

    /// <exception cref="GrainDbException">The request failed.</exception>
    public Answer Require() => Failure is null ? this : throw new GrainDbException(Failure);

    /// <summary>Parses the body of a success. Of a frame of rows it parses all but the rows.</summary>
    /// <exception cref="GrainDbException">The request failed.</exception>
    public T Read<T>(JsonTypeInfo<T> type)
        where T : class
    {
        return JsonSerializer.Deserialize((Require()._rows?.Members ?? Body).Span, type)!;
    }

    /// <summary>Reads the rows of a page, in whichever form they came.</summary>
    /// <param name="items">Those of the page that <see cref="Read"/> has returned.</param>
    /// <param name="keepsBytes">See <see cref="ReadView.KeepsBytes"/>.</param>
    public IEnumerable<StoredRow> ReadRows(List<RowDocument>? items, bool keepsBytes) =>
        _rows?.ReadRows(keepsBytes) ?? items?.Select(row => row.ToRow(row.ReadKey())) ?? [];

    /// <summary>The key of the last of those rows; null if there is none.</summary>
    public Key? ReadLastKey(List<RowDocument>? items) =>
        _rows is null ? items?.LastOrDefault()?.ReadKey() : _rows.LastKey;

    /// <summary>
    /// Returns a header as it came. Parsing it would cost time, and change how a stored media type is spelled.
    /// </summary>
    private static string? Find(HttpHeaders headers, string name) =>
        headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : null;

    private static bool IsSuccess(HttpStatusCode status) =>
        status is (>= HttpStatusCode.OK and <= HttpStatusCode.MultipleChoices) or HttpStatusCode.NotModified;
}
