using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Remote;

/// <summary>Follows the changes of a keyspace over any number of connections.</summary>
internal static class ChangeFeed
{
    private const string Progress = "progress";
    private const string Delete = "delete";

    /// <summary>The first change comes after the cursor, or after the present if that is null.</summary>
    public static async IAsyncEnumerable<WatchEvent<Blob>> ReadAsync(
        Transport transport,
        ReadView view,
        Key prefix,
        string? cursor,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var path = $"/v1/watch/{UrlPath.Segment(view.Keyspace)}?prefix64={prefix.ToBase64()}";
        var began = transport.Time.GetTimestamp();
        var wasConnected = false;
        for (var attempts = 1; ; attempts++)
        {
            var (stream, failure) = await transport.OpenAsync(
                Call.Harmless(HttpMethod.Get, cursor is null ? path : $"{path}&from={Uri.EscapeDataString(cursor)}")
                    .Exact(view.KeepsBytes),
                cancellationToken
            );
            if (stream is null && !wasConnected && transport.Time.GetElapsedTime(began) >= transport.Timeout)
                throw new GrainDbException(failure! with { Outcome = Outcome.NotApplied });
            if (stream is not null)
            {
                wasConnected = true;
                await using (stream)
                {
                    while (await stream.NextAsync() is { } next)
                    {
                        attempts = 0;
                        // Also of progress: it can be far ahead of the last change, which may be forgotten one day.
                        cursor = next.EventId!;
                        yield return new(next.EventType == Progress ? null : ToChange(next), cursor);
                    }
                }

                failure = transport.NoteEnd(stream);
                attempts = Math.Max(attempts, 1);
            }

            ClientInstruments.CountRetry("watch", view.Keyspace, failure!);
            await transport.PauseAsync(
                RetryRules.PauseAfter(failure!, attempts, transport.EndpointCount),
                cancellationToken
            );
        }
    }

    private static Change<Blob> ToChange(SseItem<RowDocument> change)
    {
        var row = change.Data;
        var isDeleted = change.EventType == Delete;
        return new(row.ReadKey(), isDeleted, row.ReadValue(), row.Version!, row.Prev, row.ExpiresAt, change.EventId!)
        {
            IsExpired = row.Expired,
            LeaseDigest = row.LeaseDigest,
        };
    }
}
