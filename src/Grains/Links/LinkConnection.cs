using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Threading.Channels;

namespace GrainDb.Grains.Links;

/// <summary>What a frame is. The numbers are on the wire. A node ignores kinds that it does not know.</summary>
internal enum FrameKind : byte
{
    /// <summary>Asks for a <see cref="Beat"/>.</summary>
    Ping = 0,

    /// <summary>A sign of life of the node that is called.</summary>
    Beat = 1,

    /// <summary>The first frame of the node that is called: its silo's address, as text.</summary>
    Hello = 2,

    /// <summary>A <see cref="FarCall"/>.</summary>
    Call = 3,

    /// <summary>The result of a call.</summary>
    Result = 4,

    /// <summary>The exception of a call.</summary>
    Exception = 5,

    /// <summary>The caller's token was cancelled.</summary>
    Cancel = 6,
}

/// <summary>
/// One end of a connection between regions. A frame is the length of its body (4 bytes), its kind (1), the number of its call (8), and the body; numbers are
/// little-endian. Frames that wait go out in one write.
/// </summary>
/// <param name="stream">Belongs to the caller.</param>
/// <param name="delay">How long each frame is held back.</param>
/// <param name="time">Source of durations.</param>
internal sealed class LinkConnection(Stream stream, TimeSpan delay, TimeProvider time)
{
    /// <summary>Far above the largest message, a batch with transactions of 16 MiB.</summary>
    public const int MaxFrameBytes = 256 << 20;

    private const int HeaderBytes = 13;
    private const int BufferBytes = 64 << 10;

    private readonly Channel<Frame> _outgoing = Channel.CreateUnbounded<Frame>(new UnboundedChannelOptions { SingleReader = true });
    private long _sentAt;

    /// <summary>Gets a frame. The body is valid only during the call.</summary>
    public delegate void Receiver(FrameKind kind, long call, ReadOnlySequence<byte> body);

    /// <summary>How long ago the last frame was queued.</summary>
    public TimeSpan QuietFor => time.GetElapsedTime(Volatile.Read(ref _sentAt));

    /// <returns>False if the connection has ended; then nothing is sent.</returns>
    public bool Send(FrameKind kind, long call = 0, byte[]? body = null)
    {
        var now = time.GetTimestamp();
        Volatile.Write(ref _sentAt, now);
        return _outgoing.Writer.TryWrite(new Frame(kind, call, body ?? [], now));
    }

    /// <summary>Reads and writes until the connection breaks or the token is cancelled. Does not throw.</summary>
    /// <param name="receive">Gets each frame.</param>
    /// <param name="heard">Is told whenever bytes arrive, also in the middle of a long frame.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <returns>Why it ended.</returns>
    public async Task<string> RunAsync(Receiver receive, Action heard, CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] both = [ReadAsync(receive, heard, ending.Token), WriteAsync(ending.Token)];
        var first = await Task.WhenAny(both);
        _outgoing.Writer.TryComplete();
        await ending.CancelAsync();
        await Task.WhenAll(both).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return first.Exception?.GetBaseException().Message ?? (first.IsCanceled ? "it was silent" : "the other node closed it");
    }

    private async Task ReadAsync(Receiver receive, Action heard, CancellationToken cancellationToken)
    {
        var reader = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: BufferBytes, leaveOpen: true));
        try
        {
            for (var isOpen = true; isOpen;)
            {
                var read = await reader.ReadAsync(cancellationToken);
                var rest = Deliver(read.Buffer, receive);
                reader.AdvanceTo(rest, read.Buffer.End);
                isOpen = !read.IsCompleted;
                if (isOpen)
                    heard();
            }
        }
        finally
        {
            await reader.CompleteAsync();
        }
    }

    /// <returns>Where the first incomplete frame begins.</returns>
    private static SequencePosition Deliver(ReadOnlySequence<byte> bytes, Receiver receive)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        while (bytes.Length >= HeaderBytes)
        {
            bytes.Slice(0, HeaderBytes).CopyTo(header);
            var length = BinaryPrimitives.ReadUInt32LittleEndian(header);
            if (length > MaxFrameBytes)
                throw new InvalidDataException($"a frame has {length} bytes; {nameof(MaxFrameBytes)} is {MaxFrameBytes}");
            if (bytes.Length < HeaderBytes + length)
                break;
            receive((FrameKind)header[4], BinaryPrimitives.ReadInt64LittleEndian(header[5..]), bytes.Slice(HeaderBytes, length));
            bytes = bytes.Slice(HeaderBytes + length);
        }

        return bytes.Start;
    }

    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        var buffer = new ArrayBufferWriter<byte>();
        while (await _outgoing.Reader.WaitToReadAsync(cancellationToken))
        {
            if (delay > TimeSpan.Zero && _outgoing.Reader.TryPeek(out var next) && delay - time.GetElapsedTime(next.QueuedAt) is { Ticks: > 0 } left)
                await Task.Delay(TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds)), time, cancellationToken);

            byte[]? large = null;
            while (large is null && buffer.WrittenCount < BufferBytes && TryTakeDue(out var frame))
            {
                WriteHeader(buffer, frame);
                if (frame.Body.Length > BufferBytes)
                    large = frame.Body;
                else
                    buffer.Write(frame.Body);
            }

            await stream.WriteAsync(buffer.WrittenMemory, cancellationToken);
            if (large is not null)
                await stream.WriteAsync(large, cancellationToken);
            await stream.FlushAsync(cancellationToken);
            buffer.ResetWrittenCount();
        }
    }

    private bool TryTakeDue(out Frame frame) =>
        _outgoing.Reader.TryPeek(out frame) && (delay == TimeSpan.Zero || time.GetElapsedTime(frame.QueuedAt) >= delay) && _outgoing.Reader.TryRead(out frame);

    private static void WriteHeader(ArrayBufferWriter<byte> buffer, Frame frame)
    {
        var header = buffer.GetSpan(HeaderBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, frame.Body.Length);
        header[4] = (byte)frame.Kind;
        BinaryPrimitives.WriteInt64LittleEndian(header[5..], frame.Call);
        buffer.Advance(HeaderBytes);
    }

    private readonly record struct Frame(FrameKind Kind, long Call, byte[] Body, long QueuedAt);
}
