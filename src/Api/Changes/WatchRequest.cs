using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Changes;

/// <summary>The parameters of a request for changes.</summary>
/// <param name="Keyspace">A well-formed keyspace name.</param>
/// <param name="Prefix">Of the keys; empty for all.</param>
/// <param name="Hash">Identifies the feed in its cursors.</param>
/// <param name="From">The feed begins after this position; null for now.</param>
/// <param name="Wait">How long a long poll waits; null for a stream.</param>
/// <param name="Timeout">Time limit until the first answer.</param>
/// <param name="IsExact">See <see cref="ExactValues"/>.</param>
internal sealed record WatchRequest(
    string Keyspace,
    byte[] Prefix,
    ulong Hash,
    FeedPosition? From,
    TimeSpan? Wait,
    TimeSpan Timeout,
    bool IsExact
)
{
    public const string FromParameter = "from";
    public const string WaitParameter = "wait";
    public const string LastEventIdHeader = "Last-Event-ID";

    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    private static readonly string[] Parameters =
    [
        "prefix",
        "prefix64",
        FromParameter,
        WaitParameter,
        ExactValues.Parameter,
    ];

    /// <exception cref="GrainDbException">A parameter is invalid.</exception>
    public static WatchRequest Read(HttpContext context, TimeProvider time)
    {
        var keyspace = KeyAddress.CheckKeyspace((string)context.GetRouteValue("keyspace")!);
        var query = QueryParameters.Read(context, Parameters);
        var prefix = query.Bytes("prefix", "prefix64") ?? [];
        Caller.Of(context)?.Require(keyspace, prefix, write: false);
        var hash = FeedCursor.Hash(keyspace, prefix);
        return new(
            keyspace,
            prefix,
            hash,
            ReadFrom(context.Request.Headers, query, hash, time),
            ReadWait(query),
            KeyRequest.ReadTimeout(context.Request.Headers),
            ExactValues.AreAsked(context, query)
        );
    }

    /// <summary>
    /// A browser reconnects with the same URL and the id of its last event, so that id replaces the parameter.
    /// </summary>
    private static FeedPosition? ReadFrom(
        IHeaderDictionary headers,
        QueryParameters query,
        ulong hash,
        TimeProvider time
    )
    {
        if (Headers.Single(headers, LastEventIdHeader) is { Length: > 0 } last)
            return FeedCursor.Parse(last, LastEventIdHeader, hash, time);
        return query.Text(FromParameter) is { } from ? FeedCursor.Parse(from, FromParameter, hash, time) : null;
    }

    private static TimeSpan? ReadWait(QueryParameters query) =>
        query.Text(WaitParameter) is { } text ? DurationText.Read(WaitParameter, text, TimeSpan.Zero, MaxWait) : null;
}
