using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Idempotency;

/// <summary>
/// Reads <c>GrainDb-Not-After</c>: the latest time at which this attempt of a write may begin. The API only passes it
/// on, because a pause can still come between here and the replica that carries the write out.
/// </summary>
internal static class NotAfterHeader
{
    public const string Name = "GrainDb-Not-After";

    /// <summary>The refusal where only the idempotency key could take the time to the range.</summary>
    public static GrainDbException NeedsKey => BadInput.Request($"Here {Name} needs an {IdempotencyKey.Header}.");

    /// <summary>Returns zero if the request has no such header.</summary>
    public static Timestamp Read(IHeaderDictionary headers)
    {
        if (Headers.Single(headers, Name) is not { } text)
            return Timestamp.Zero;
        return (Timestamp.TryParse(text, out var time) || Rfc3339.TryParse(text, out time)) && !time.IsZero
            ? time
            : throw BadInput.Request(
                $"{Name} is '{QueryParameters.Shorten(text)}'; "
                    + "it must be an RFC 3339 time with its offset, or a timestamp of 16 hex digits above 0."
            );
    }
}
