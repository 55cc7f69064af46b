using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Requests;

/// <summary>
/// Writes a JSON answer to a buffer, and sends the buffer after every <see cref="FlushBytes"/>. So a slow reader slows
/// down the writer instead of filling memory. A short answer has a Content-Length; a longer one is sent in chunks.
/// </summary>
internal sealed class PacedJsonWriter : IAsyncDisposable
{
    private const int FlushBytes = 64 * 1024;

    private readonly HttpContext _context;
    private readonly PooledBuffer _buffer = new();

    public PacedJsonWriter(HttpContext context)
    {
        _context = context;
        Json = new Utf8JsonWriter(_buffer, JsonValues.WriterOptions);
    }

    public Utf8JsonWriter Json { get; }

    /// <summary>Sends the buffer if it is full. Call this between the elements of a list.</summary>
    public ValueTask PaceAsync() =>
        _buffer.Length + Json.BytesPending < FlushBytes ? ValueTask.CompletedTask : SendAsync();

    /// <summary>Ends a line of ndjson and begins a new document.</summary>
    public void EndLine()
    {
        Json.Flush();
        Json.Reset();
        _buffer.GetSpan(1)[0] = (byte)'\n';
        _buffer.Advance(1);
    }

    public ValueTask FlushAsync()
    {
        Json.Flush();
        if (!_context.Response.HasStarted)
            _context.Response.ContentLength = _buffer.Length;
        return SendAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Json.DisposeAsync();
        _buffer.Dispose();
    }

    private async ValueTask SendAsync()
    {
        Json.Flush();
        await ResponseBody.SendAsync(_context, _buffer.Written);
        _buffer.Clear();
    }
}
