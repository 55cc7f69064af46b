using System.Runtime.CompilerServices;
using System.Text.Json;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Watching;

/// <summary>Follows the changes of a keyspace over any number of connections.</summary>
internal static class ChangeFeed
{
    private const string Progress = "progress";
    private const string Delete = "delete";

    /// <param name="transport">Where to connect.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="prefix">Of the keys.</param>
    /// <param name="cursor">Position after which the first change comes; null for now.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    public static async IAsyncEnumerable<WatchEvent<T>> ReadAsync<T>(
        Transport transport,
        Keyspace<T> keyspace,
        Key prefix,
        string? cursor,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var path = $"/v1/watch/{UrlPath.Segment(keyspace.Name)}?prefix64={prefix.ToBase64()}";
        var began = transport.Time.GetTimestamp();
        var wasConnected = false;
        for (var attempts = 1; ; attempts++)
        {
            var (stream, failure) = await transport.OpenAsync(
                Call.Harmless(HttpMethod.Get, cursor is null ? path : $"{path}&from={Uri.EscapeDataString(cursor)}")
                    .Exact(keyspace.Format.IsExact),
                cancellationToken
            );
            if (stream is null && !wasConnected && transport.Time.GetElapsedTime(began) >= transport.Timeout)
                throw new GrainDbException(failure! with { Outcome = Outcome.NotApplied });
            if (stream is not null)
            {
                wasConnected = true;
                using (stream)
                {
                    while (await stream.NextAsync() is { } next)
                    {
                        attempts = 0;
                        // Also of progress: it can be far ahead of the last change, which may be forgotten one day.
                        cursor = next.Id;
                        yield return new(next.Name == Progress ? null : ToChange(next, keyspace.Format), cursor);
                    }
                }

                failure = transport.NoteEnd(stream);
                attempts = Math.Max(attempts, 1);
            }

            ClientInstruments.CountRetry("watch", keyspace.Name, failure!);
            await transport.PauseAsync(
                RetryRules.PauseAfter(failure!, attempts, transport.EndpointCount),
                cancellationToken
            );
        }
    }

    private static Change<T> ToChange<T>(ServerEvent change, ValueFormat<T> format)
    {
        var row = JsonSerializer.Deserialize(change.Data, WireJson.Default.RowDocument)!;
        var (key, isDeleted) = (row.ReadKey(), change.Name == Delete);
        return new(
            key,
            isDeleted,
            isDeleted ? default : row.ReadValue(key, format, change.Id),
            row.Version!,
            row.Prev,
            row.ExpiresAt,
            change.Id
        )
        {
            IsExpired = row.Expired,
            LeaseDigest = row.LeaseDigest,
        };
    }
}
