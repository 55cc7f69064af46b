using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Changes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Changes;

/// <summary>
/// Writes server-sent events (<c>text/event-stream</c>, WHATWG HTML, 9.2). Every event is one line of data.
/// </summary>
internal sealed class EventStream : IDisposable
{
    public const string MediaType = "text/event-stream";

    private readonly PipeWriter _body;
    private readonly Utf8JsonWriter _json;
    private readonly TimeProvider _time;
    private readonly WatchRequest _request;

    public EventStream(HttpContext context, WatchRequest request, TimeProvider time)
    {
        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        SetHeaders(context.Response);
        _body = context.Response.BodyWriter;
        _json = new Utf8JsonWriter(_body, JsonValues.WriterOptions);
        _time = time;
        _request = request;
    }

    public static void SetHeaders(HttpResponse response)
    {
        response.ContentType = MediaType;
        response.Headers.CacheControl = "no-store";
        response.Headers["X-Accel-Buffering"] = "no"; // Without this, a proxy may buffer events.
    }

    public void WriteChange(FeedChange change)
    {
        Begin(change.Position, ChangeJson.NameOf(change));
        _json.WriteStartObject();
        ChangeJson.WriteMembers(_json, _request, change);
        End();
    }

    public void WriteProgress(FeedPosition position)
    {
        Begin(position, "progress");
        _json.WriteStartObject();
        _json.WriteString("resolvedTimestamp"u8, position.CompleteUpTo.ToString());
        End();
    }

    /// <summary>Ends the stream with comments that say why, and from which cursor to continue.</summary>
    public void WriteEnd(string why, FeedPosition position) =>
        Write($": {why}\n: cursor={FeedCursor.Format(_request.Hash, position)}\n\n");

    /// <summary>Sends the written events.</summary>
    /// <returns>
    /// False if the reader did not read them within <paramref name="timeout"/>. Then end the stream.
    /// </returns>
    public async Task<bool> TryFlushAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        // Never cancel the flush: that would close the connection, and the last comments could not be sent.
        var flushing = _body.FlushAsync(CancellationToken.None);
        if (flushing.IsCompletedSuccessfully)
            return !flushing.Result.IsCompleted;
        try
        {
            var flushed = await flushing.AsTask().WaitAsync(timeout, _time, cancellationToken);
            await SocketThreadMiddleware.LeaveAsync(); // the socket ends the wait for a slow reader
            return !flushed.IsCompleted;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    public void Dispose() => _json.Dispose();

    private void Begin(FeedPosition position, string name) =>
        Write($"id: {FeedCursor.Format(_request.Hash, position)}\nevent: {name}\ndata: ");

    private void End()
    {
        _json.WriteEndObject();
        _json.Flush();
        _json.Reset();
        Write("\n\n");
    }

    private void Write(string text) => Encoding.ASCII.GetBytes(text, _body);
}
