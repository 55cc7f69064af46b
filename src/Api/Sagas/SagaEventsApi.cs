using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using GrainDb.Api.Changes;
using GrainDb.Api.Errors;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Sagas;

/// <summary>Streams a saga's history as server-sent events, from any event on, until the saga has ended.</summary>
internal sealed class SagaEventsApi(ISagaStore sagas, ApiOptions options, NodeStop stop, TimeProvider time)
{
    /// <summary>
    /// Without events the stream sends a comment this often, so that readers and proxies do not close the connection.
    /// </summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(4);

    /// <summary>How long a reader can read nothing before the node ends its stream.</summary>
    private static readonly TimeSpan SlowReaderTimeout = TimeSpan.FromSeconds(20);

    private const int RowsAtOnce = 100;

    private readonly LongRequests _requests = new(options.MaxConcurrentWatches, "streams of saga events", stop, time);

    public Task GetAsync(HttpContext context)
    {
        var from = ReadFrom(context, QueryParameters.Read(context, SagaRequest.FromParameter));
        return _requests.ServeAsync(context, isStream: true, (left, ending) => ServeAsync(context, from, left, ending));
    }

    /// <returns>Why it wrote no answer; null when it did.</returns>
    private async Task<Failure?> ServeAsync(HttpContext context, int from, TimeSpan left, CancellationToken ending)
    {
        var id = SagaRequest.Route(context, SagaRequest.IdParameter);
        var history = await sagas.HistoryAsync(id, from, RowsAtOnce, TimeSpan.Zero, left, ending);
        if (history.Failure is not null)
            return history.Failure;
        if (history is { IsComplete: true, Rows.Count: 0 })
        {
            // This status tells an EventSource that reconnects after the end to stop.
            context.Response.StatusCode = StatusCodes.Status204NoContent;
            return null;
        }

        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        EventStream.SetHeaders(context.Response);
        if (!HeadMiddleware.IsHead(context))
            await FollowAsync(
                context.Response.BodyWriter,
                id,
                history,
                KeyRequest.ReadTimeout(context.Request.Headers),
                ending
            );
        return null;
    }

    private async Task FollowAsync(
        PipeWriter body,
        string id,
        SagaHistory history,
        TimeSpan timeout,
        CancellationToken ending
    )
    {
        try
        {
            while (true)
            {
                foreach (var row in history.Rows)
                    Write(body, row);
                if (history.Rows.Count == 0)
                    Write(body, ": no new events\n\n");
                if (!await TryFlushAsync(body, ending) || history.IsComplete)
                    return;
                var next = await sagas.HistoryAsync(id, history.Next, RowsAtOnce, IdleInterval, timeout, ending);
                if (next.Failure is { } failure)
                {
                    WriteEnd(body, $"{ErrorTable.Of(failure.Code).Name}: {failure.Detail}", history);
                    return;
                }

                history = next;
            }
        }
        catch (OperationCanceledException) when (stop.HasBegun)
        {
            WriteEnd(body, "this node is stopping", history);
        }
    }

    private static int ReadFrom(HttpContext context, QueryParameters query)
    {
        if (Headers.Single(context.Request.Headers, WatchRequest.LastEventIdHeader) is not { Length: > 0 } last)
            return query.Integer(SagaRequest.FromParameter, 0, 0, int.MaxValue);
        return
            int.TryParse(last, NumberStyles.None, CultureInfo.InvariantCulture, out var sequence)
            && sequence < int.MaxValue
            ? sequence + 1
            : throw BadInput.Request(
                $"{WatchRequest.LastEventIdHeader} is '{QueryParameters.Shorten(last)}'; "
                    + "it must be the id of an event of this stream, a number from 0."
            );
    }

    /// <summary>
    /// Ends a stream before the saga has ended, with comments that say why, and from which event to continue.
    /// </summary>
    private static void WriteEnd(PipeWriter body, string why, SagaHistory last) =>
        Write(
            body,
            string.Create(
                CultureInfo.InvariantCulture,
                $": {why.ReplaceLineEndings(" ")}\n: {SagaRequest.FromParameter}={last.Next}\n\n"
            )
        );

    private static void Write(PipeWriter body, SagaRow row)
    {
        Write(body, string.Create(CultureInfo.InvariantCulture, $"id: {row.Sequence}\nevent: {row.Event}\ndata: "));
        using (var json = new Utf8JsonWriter(body, JsonValues.WriterOptions))
            SagaJsonWriter.WriteRow(json, row);
        Write(body, "\n\n");
    }

    private static void Write(PipeWriter body, string text) => Encoding.UTF8.GetBytes(text, body);

    /// <returns>False if the reader has disconnected or did not read in time.</returns>
    private async Task<bool> TryFlushAsync(PipeWriter body, CancellationToken ending)
    {
        var flushing = body.FlushAsync(CancellationToken.None);
        if (flushing.IsCompletedSuccessfully)
            return !flushing.Result.IsCompleted;
        try
        {
            var flushed = await flushing.AsTask().WaitAsync(SlowReaderTimeout, time, ending);
            await SocketThreadMiddleware.LeaveAsync(); // the socket ends the wait for a slow reader
            return !flushed.IsCompleted;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }
}
