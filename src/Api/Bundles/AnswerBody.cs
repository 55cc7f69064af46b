using System.Buffers;
using System.IO.Pipelines;
using GrainDb.Shared.Bundles;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Bundles;

/// <summary>Collects the body of an answer in a bundle. It keeps nothing of one that is too long.</summary>
internal sealed class AnswerBody : PipeWriter, IHttpResponseBodyFeature
{
    private ArrayBufferWriter<byte> _bytes = new();

    public bool IsTooLong { get; private set; }

    public Stream Stream => AsStream(leaveOpen: true);

    public PipeWriter Writer => this;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => 0;

    /// <summary>Returns the body and lets go of it, because other requests of the bundle may wait for long.</summary>
    public ReadOnlyMemory<byte> Take()
    {
        var written = IsTooLong ? default : _bytes.WrittenMemory;
        _bytes = new();
        return written;
    }

    public override Memory<byte> GetMemory(int sizeHint = 0) => _bytes.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => _bytes.GetSpan(sizeHint);

    public override void Advance(int bytes)
    {
        if (Admits(bytes))
            _bytes.Advance(bytes);
    }

    public override ValueTask<FlushResult> WriteAsync(
        ReadOnlyMemory<byte> source,
        CancellationToken cancellationToken = default
    )
    {
        if (Admits(source.Length))
        {
            source.CopyTo(_bytes.GetMemory(source.Length));
            _bytes.Advance(source.Length);
        }
        return default;
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) => default;

    public override void CancelPendingFlush() { }

    public override void Complete(Exception? exception = null) { }

    public void DisableBuffering() { }

    public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    Task IHttpResponseBodyFeature.CompleteAsync() => Task.CompletedTask;

    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    private bool Admits(int bytes)
    {
        IsTooLong |= bytes > BundlePart.MaxAnswerBytes - _bytes.WrittenCount;
        return !IsTooLong;
    }
}
