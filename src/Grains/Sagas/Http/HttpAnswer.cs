using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using GrainDb.Engine.Sagas;
using GrainDb.Shared;

namespace GrainDb.Grains.Sagas.Http;

/// <summary>
/// Maps the status code of an HTTP service to the result of a call. 2xx: completed. 422: rejected for a business
/// reason. 429 and 503: worth another attempt. 408, 409 and other 5xx: the outcome is unknown. Anything else, such as a
/// redirect, is a mistake in the configuration, the definition or the service.
/// <para>
/// A proxy can answer 503 after the service has done the work. That is safe, because each call has the same key, and a
/// saga that turns back undoes every step that it has called without a rejection.
/// </para>
/// <para>
/// 409 follows the IETF draft of the <c>Idempotency-Key</c> header (httpapi working group, section 2.7): the service
/// still processes an earlier call with the same key. That call may succeed, so the saga calls again with the same key.
/// </para>
/// </summary>
internal static class HttpAnswer
{
    public static SagaCallResult Read(HttpStatusCode status, ReadOnlySpan<byte> body, bool isTooLong)
    {
        var number = (int)status;
        body = JsonEncoding.ToUtf8(body);
        return number switch
        {
            >= 200 and < 300 when isTooLong || body.Length > SagaLimits.MaxDocumentBytes => Bug(
                $"answered {number} with more than {SagaLimits.MaxDocumentBytes} bytes"
            ),
            >= 200 and < 300 => Completed(number, body),
            422 => new SagaCallResult(SagaCallStatus.Rejected, Details(body), Reason(number, body)),
            429 or 503 => new SagaCallResult(SagaCallStatus.Transient, default, Reason(number, body)),
            408 or 409 or >= 500 => new SagaCallResult(SagaCallStatus.Unknown, default, Reason(number, body))
            {
                IsInProgress = number == 409,
            },
            >= 300 and < 400 => Bug($"answered {number}: redirects are not followed"),
            _ => Bug(Reason(number, body)),
        };
    }

    /// <summary>
    /// Reads <c>Retry-After</c>; zero if it is missing or invalid. A date counts from the response's own <c>Date</c>,
    /// because the service's clock may differ from this node's.
    /// </summary>
    public static TimeSpan RetryAfter(HttpResponseHeaders headers, DateTimeOffset now)
    {
        var pause = headers.RetryAfter?.Delta ?? (headers.RetryAfter?.Date - (headers.Date ?? now));
        return pause > TimeSpan.Zero ? pause.Value : TimeSpan.Zero;
    }

    private static SagaCallResult Completed(int number, ReadOnlySpan<byte> body)
    {
        if (body.IsEmpty)
            return new SagaCallResult(SagaCallStatus.Completed, default, "");
        try
        {
            return new SagaCallResult(SagaCallStatus.Completed, JsonElement.Parse(body), "");
        }
        catch (JsonException exception)
        {
            return Bug($"answered {number} with a body that is not JSON: {exception.Message}");
        }
    }

    /// <summary>
    /// A rejection needs no body, and stays a rejection if its body is no JSON that the step's record could store.
    /// </summary>
    private static JsonElement Details(ReadOnlySpan<byte> body)
    {
        try
        {
            var details = body.IsEmpty ? default : JsonElement.Parse(body);
            return SagaJson.WhyNot(details) is null ? details : default;
        }
        catch (JsonException)
        {
            return default;
        }
    }

    /// <summary>
    /// The reason that people see: the <c>detail</c>, <c>reason</c> or <c>title</c> of a problem document, or else
    /// the <c>message</c> or <c>error</c> of a rejection. Other bodies may contain anything, such as a refused token,
    /// and are not shown.
    /// </summary>
    private static string Reason(int number, ReadOnlySpan<byte> body)
    {
        try
        {
            var reader = new Utf8JsonReader(body);
            if (
                JsonElement.TryParseValue(ref reader, out var problem)
                && problem is { ValueKind: JsonValueKind.Object } document
            )
            {
                string[] members = ["detail", "reason", "title"];
                foreach (var member in number == 422 ? [.. members, "message", "error"] : members)
                {
                    if (document.TryGetProperty(member, out var text) && text.ValueKind == JsonValueKind.String)
                        return SagaLimits.Shorten($"{number}: {text.GetString()}");
                }
            }
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            // Also a string that is not Unicode, such as Latin-1 or half an emoji. The status code still counts.
            return $"answered {number}";
        }

        return $"answered {number}";
    }

    private static SagaCallResult Bug(string reason) => new(SagaCallStatus.Bug, default, reason);
}
