using System.Text.Json;

namespace GrainDb.Client.Http;

/// <summary>
/// Says where an increment of a counter may be repeated after an attempt with an unknown outcome. Each region of a
/// keyspace remembers idempotency keys by itself, so another region would count the increment again (ADR 0097).
/// </summary>
/// <param name="first">The endpoint that got that attempt.</param>
/// <param name="keyspace">The keyspace of the counter.</param>
internal sealed class IncrementRoute(Endpoints.Endpoint first, string keyspace)
{
    private static readonly TimeSpan LongestQuestion = TimeSpan.FromSeconds(2);

    /// <summary>Whether all nodes pass the increment to the same region; null until a node has told.</summary>
    private bool? _hasOneRegion;

    public bool Allows(Endpoints.Endpoint endpoint) =>
        endpoint == first
        || _hasOneRegion == true
        || (first is { Region: { } region, IsBalancer: false } && !endpoint.IsBalancer && endpoint.Region == region);

    /// <summary>Asks for the regions of the keyspace, if the answer could allow more endpoints.</summary>
    /// <param name="transport">Sends the question.</param>
    /// <param name="endpoints">All endpoints.</param>
    /// <param name="left">The time that the increment has left.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task WidenAsync(
        Transport transport,
        Endpoints endpoints,
        TimeSpan left,
        CancellationToken cancellationToken
    )
    {
        if (_hasOneRegion is not null || left <= TimeSpan.Zero || endpoints.All.All(Allows))
            return;
        var question = Call.Harmless(HttpMethod.Get, $"/v1/keyspaces/{UrlPath.Segment(keyspace)}");
        var limit = left / 2 < LongestQuestion ? left / 2 : LongestQuestion;
        var answer = await transport.TryAsync(question, limit, cancellationToken);
        if (answer.Failure is not { IsTemporary: true })
            _hasOneRegion = answer.Failure is null && NamesOneRegion(answer.Body.Span);
    }

    /// <summary>A keyspace that names no regions lies in one.</summary>
    private static bool NamesOneRegion(ReadOnlySpan<byte> description)
    {
        try
        {
            var described = JsonElement.Parse(description);
            return described.TryGetProperty("family", out _)
                && (
                    !described.TryGetProperty("regions", out var regions)
                    || regions.ValueKind == JsonValueKind.Null
                    || regions.GetArrayLength() <= 1
                );
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return false; // something other than a node has answered
        }
    }
}
