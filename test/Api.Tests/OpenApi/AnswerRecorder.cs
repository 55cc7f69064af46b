using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Tests.OpenApi;

/// <summary>Middleware that keeps a copy of every answer, also of those to raw requests and of event streams.</summary>
internal sealed class AnswerRecorder
{
    private readonly ConcurrentQueue<Answer> _answers = new();

    public IEnumerable<Answer> Answers => _answers;

    public async Task RecordAsync(HttpContext context, RequestDelegate next)
    {
        var body = new CopiedBody(context.Features.GetRequiredFeature<IHttpResponseBodyFeature>());
        context.Features.Set<IHttpResponseBodyFeature>(body);
        await next(context);
        var response = context.Response;
        // A client that has left has no answer, or a part of one. But leaving is how it ends an event stream.
        if (context.RequestAborted.IsCancellationRequested && response.ContentType != "text/event-stream")
            return;
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        _answers.Enqueue(
            new(context.Request.Method, target, response.StatusCode, response.ContentType, body.ToArray())
            {
                Accept = context.Request.Headers.Accept.ToString(),
                HeaderNames = [.. response.Headers.Keys],
            }
        );
    }

    /// <summary>Writes into Kestrel's own buffers, so that a slow reader still holds a route back.</summary>
    private sealed class CopiedBody(IHttpResponseBodyFeature inner) : PipeWriter, IHttpResponseBodyFeature
    {
        private readonly ArrayBufferWriter<byte> _copy = new();
        private Memory<byte> _lent;

        public Stream Stream => AsStream(leaveOpen: true);

        public PipeWriter Writer => this;

        public override bool CanGetUnflushedBytes => inner.Writer.CanGetUnflushedBytes;

        public override long UnflushedBytes => inner.Writer.UnflushedBytes;

        public byte[] ToArray() => _copy.WrittenSpan.ToArray();

        public override Memory<byte> GetMemory(int sizeHint = 0) => _lent = inner.Writer.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

        public override void Advance(int bytes)
        {
            _copy.Write(_lent.Span[..bytes]);
            _lent = _lent[bytes..];
            inner.Writer.Advance(bytes);
        }

        public override ValueTask<FlushResult> WriteAsync(
            ReadOnlyMemory<byte> source,
            CancellationToken cancellationToken = default
        )
        {
            _copy.Write(source.Span);
            return inner.Writer.WriteAsync(source, cancellationToken);
        }

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            inner.Writer.FlushAsync(cancellationToken);

        public override void CancelPendingFlush() => inner.Writer.CancelPendingFlush();

        public override void Complete(Exception? exception = null) => inner.Writer.Complete(exception);

        public void DisableBuffering() => inner.DisableBuffering();

        public Task StartAsync(CancellationToken cancellationToken = default) => inner.StartAsync(cancellationToken);

        public Task SendFileAsync(
            string path,
            long offset,
            long? count,
            CancellationToken cancellationToken = default
        ) => SendFileFallback.SendFileAsync(Stream, path, offset, count, cancellationToken);

        Task IHttpResponseBodyFeature.CompleteAsync() => inner.CompleteAsync();
    }
}
