using GrainDb.Api.Errors;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Changes;

/// <summary>Returns the changes of a keyspace, as a stream of events or to a long poll.</summary>
internal sealed class WatchApi(IChangeFeed feed, ApiOptions options, NodeStop stop, TimeProvider time)
{
    /// <summary>
    /// How long to wait for changes before a progress event. The feed needs some time more to learn its progress.
    /// </summary>
    public static readonly TimeSpan IdleInterval = ChangeLimits.ProgressInterval - TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a reader can read nothing before the node ends its stream. Shorter than the time for which ranges keep
    /// versions for the feed.
    /// </summary>
    private static readonly TimeSpan SlowReaderTimeout = TimeSpan.FromSeconds(20);

    private readonly LongRequests _requests = new(options.MaxConcurrentWatches, "change feeds", stop, time);

    public Task GetAsync(HttpContext context)
    {
        var request = WatchRequest.Read(context, time);
        return _requests.ServeAsync(context, isStream: request.Wait is null, (left, ending) =>
            ServeAsync(context, request, left, ending)
        );
    }

    /// <returns>Why it wrote no answer; null when it did.</returns>
    private async Task<Failure?> ServeAsync(
        HttpContext context,
        WatchRequest request,
        TimeSpan left,
        CancellationToken ending
    )
    {
        var isHead = HeadMiddleware.IsHead(context);
        var query = new ChangeFeedQuery(
            request.Keyspace,
            request.Prefix,
            request.From,
            IsConnected: request.Wait is null && !isHead
        );

        // Without an open feed, a poll would have no cursor to answer a stop with.
        var opening = request.Wait is null
            ? await feed.OpenAsync(query, left, ending)
            : await stop.ReadAsync(last => feed.OpenAsync(query, left, last).AsTask(), context.RequestAborted);
        if (opening.Stream is not { } stream)
            return opening.Failure;
        await using (stream)
        {
            if (request.Wait is { } wait)
                return await PollAsync(context, request, stream, isHead ? TimeSpan.Zero : wait, ending);
            if (isHead)
                EventStream.SetHeaders(context.Response);
            else
                await FollowAsync(context, request, stream, ending);
            return null;
        }
    }

    private async Task FollowAsync(
        HttpContext context,
        WatchRequest request,
        IChangeStream stream,
        CancellationToken ending
    )
    {
        using var events = new EventStream(context, request, time);
        var sent = stream.Position;
        try
        {
            var progressAt = time.GetTimestamp();
            for (var wait = TimeSpan.Zero; ; wait = IdleInterval)
            {
                var batch = await stream.NextAsync(wait, ending);
                if (batch.End is { } end)
                {
                    events.WriteEnd($"{ErrorTable.Of(end.Code).Name}: {end.Detail}", sent);
                    break;
                }

                foreach (var change in batch.Changes)
                    events.WriteChange(change);
                sent = batch.Position;
                if (batch.Changes.Count == 0 || time.GetElapsedTime(progressAt) >= IdleInterval)
                {
                    events.WriteProgress(sent);
                    progressAt = time.GetTimestamp();
                }

                if (await events.TryFlushAsync(SlowReaderTimeout, ending))
                    continue;
                events.WriteEnd($"the client read nothing for {SlowReaderTimeout.TotalSeconds} s", sent);
                break;
            }
        }
        catch (OperationCanceledException) when (stop.HasBegun && !context.RequestAborted.IsCancellationRequested)
        {
            events.WriteEnd("this node is stopping", sent);
        }
    }

    private async Task<Failure?> PollAsync(
        HttpContext context,
        WatchRequest request,
        IChangeStream stream,
        TimeSpan wait,
        CancellationToken ending
    )
    {
        ChangeBatch batch;
        try
        {
            batch = await stream.NextAsync(wait, ending);
        }
        catch (OperationCanceledException) when (stop.HasBegun && !context.RequestAborted.IsCancellationRequested)
        {
            batch = new([], stream.Position, null);
        }

        if (batch.End is not null)
            return batch.End;
        context.Response.ContentType = "application/json";
        context.Response.Headers.CacheControl = "no-store";
        await using var writer = new PacedJsonWriter(context);
        writer.Json.WriteStartObject();
        writer.Json.WriteStartArray("events"u8);
        foreach (var change in batch.Changes)
        {
            writer.Json.WriteStartObject();
            writer.Json.WriteString("event"u8, ChangeJson.NameOf(change));
            writer.Json.WriteString("cursor"u8, FeedCursor.Format(request.Hash, change.Position));
            ChangeJson.WriteMembers(writer.Json, request, change);
            writer.Json.WriteEndObject();
            await writer.PaceAsync();
        }

        writer.Json.WriteEndArray();
        writer.Json.WriteString("cursor"u8, FeedCursor.Format(request.Hash, batch.Position));
        writer.Json.WriteString("resolvedTimestamp"u8, batch.Position.CompleteUpTo.ToString());
        writer.Json.WriteEndObject();
        await writer.FlushAsync();
        return null;
    }
}
