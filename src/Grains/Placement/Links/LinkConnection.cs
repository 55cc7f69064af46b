using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Threading.Channels;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Grains.Placement.Links;

/// <summary>What a frame is. The numbers are on the wire. A node ignores kinds that it does not know.</summary>
internal enum FrameKind : byte
{
    /// <summary>Asks for a <see cref="Beat"/>.</summary>
    Ping = 0,

    /// <summary>A sign of life of the node that is called.</summary>
    Beat = 1,

    /// <summary>The first frame of the node that is called: its silo's address, as text.</summary>
    Hello = 2,

    /// <summary>A <see cref="RemoteCall"/>.</summary>
    Call = 3,

    /// <summary>The result of a call.</summary>
    Result = 4,

    /// <summary>The exception of a call.</summary>
    Exception = 5,

    /// <summary>The caller's token was cancelled.</summary>
    Cancel = 6,

    /// <summary>A piece of a long body. The next frame of another kind with the same number has the rest.</summary>
    Part = 7,
}

/// <summary>
/// One end of a connection between regions. A frame is the length of its body (4 bytes), its kind (1), the number of
/// its call (8), and the body; numbers are little-endian. Frames that wait go out in one write. Long bodies go in
/// pieces, one body at a time, and short frames pass them: leases depend on those.
/// </summary>
/// <param name="stream">Belongs to the caller.</param>
/// <param name="delay">How long each frame is held back.</param>
/// <param name="time">Source of durations.</param>
internal sealed class LinkConnection(Stream stream, TimeSpan delay, TimeProvider time)
{
    /// <summary>Far above the largest message, a batch with transactions of 16 MiB.</summary>
    public const int MaxBodyBytes = 256 << 20;

    private const int HeaderBytes = 13;
    private const int BufferBytes = 64 << 10;

    private readonly Channel<Frame> _outgoing = Channel.CreateUnbounded<Frame>(
        new UnboundedChannelOptions { SingleReader = true }
    );
    private long _sentAt;

    /// <summary>The pieces that have arrived of a long body. Only the reader uses it.</summary>
    private (long Call, ArrayBufferWriter<byte> Bytes)? _pieces;

    /// <summary>Gets a frame. The body is valid only during the call.</summary>
    public delegate void Receiver(FrameKind kind, long call, ReadOnlySequence<byte> body);

    /// <summary>How long ago the last frame was queued.</summary>
    public TimeSpan QuietFor => time.GetElapsedTime(Volatile.Read(ref _sentAt));

    /// <summary>
    /// Queues a frame. It is dropped if <paramref name="answer"/> has ended before its turn. Returns false if the
    /// connection has ended.
    /// </summary>
    public bool Send(FrameKind kind, long call = 0, byte[]? body = null, Task? answer = null)
    {
        var now = time.GetTimestamp();
        Volatile.Write(ref _sentAt, now);
        return _outgoing.Writer.TryWrite(new Frame(kind, call, body, now, answer));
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
        return first.Exception?.WithCauses() ?? (first.IsCanceled ? "it was silent" : "the other node closed it");
    }

    private async Task ReadAsync(Receiver receive, Action heard, CancellationToken cancellationToken)
    {
        var reader = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: BufferBytes, leaveOpen: true));
        try
        {
            for (var isOpen = true; isOpen; )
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
    private SequencePosition Deliver(ReadOnlySequence<byte> bytes, Receiver receive)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        while (bytes.Length >= HeaderBytes)
        {
            bytes.Slice(0, HeaderBytes).CopyTo(header);
            var length = BinaryPrimitives.ReadUInt32LittleEndian(header);
            if (length > BufferBytes || _pieces?.Bytes.WrittenCount > MaxBodyBytes)
                throw new InvalidDataException(
                    $"a frame has more than {BufferBytes} bytes, or its body more than {nameof(MaxBodyBytes)}, "
                        + $"{MaxBodyBytes}"
                );
            if (bytes.Length < HeaderBytes + length)
                break;
            Assemble(
                (FrameKind)header[4],
                BinaryPrimitives.ReadInt64LittleEndian(header[5..]),
                bytes.Slice(HeaderBytes, length),
                receive
            );
            bytes = bytes.Slice(HeaderBytes + length);
        }

        return bytes.Start;
    }

    private void Assemble(FrameKind kind, long call, ReadOnlySequence<byte> body, Receiver receive)
    {
        if (kind != FrameKind.Part && (_pieces?.Call != call || kind == FrameKind.Cancel))
        {
            receive(kind, call, body);
            return;
        }

        var whole = (_pieces ??= (call, new ArrayBufferWriter<byte>())).Bytes;
        foreach (var segment in body)
            whole.Write(segment.Span);
        if (kind == FrameKind.Part)
            return;
        _pieces = null;
        receive(kind, call, new ReadOnlySequence<byte>(whole.WrittenMemory));
    }

    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        var buffer = new ArrayBufferWriter<byte>();
        var waiting = new Queue<Frame>(); // long ones
        Frame? begun = null;
        while (begun is not null || waiting.Count > 0 || await WaitUntilDueAsync(cancellationToken))
        {
            while (buffer.WrittenCount < BufferBytes && TryTakeDue(out var frame))
            {
                if (frame.Body.Length > BufferBytes)
                    waiting.Enqueue(frame);
                else if (frame.IsWanted)
                    Write(buffer, frame);
            }

            while (begun is null && waiting.TryDequeue(out var next))
                begun = next.IsWanted ? next : null;
            if (begun is { } rest)
            {
                var isLast = rest.Body.Length <= BufferBytes;
                Write(buffer, isLast ? rest : rest with { Kind = FrameKind.Part, Body = rest.Body[..BufferBytes] });
                begun = isLast ? null : rest with { Body = rest.Body[BufferBytes..] };
            }

            await stream.WriteAsync(buffer.WrittenMemory, cancellationToken);
            await stream.FlushAsync(cancellationToken);
            buffer.ResetWrittenCount();
        }
    }

    private async ValueTask<bool> WaitUntilDueAsync(CancellationToken cancellationToken)
    {
        if (!await _outgoing.Reader.WaitToReadAsync(cancellationToken))
            return false;
        if (
            delay > TimeSpan.Zero
            && _outgoing.Reader.TryPeek(out var next)
            && delay - time.GetElapsedTime(next.QueuedAt) is { Ticks: > 0 } left
        )
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds)), time, cancellationToken);
        return true;
    }

    private bool TryTakeDue(out Frame frame) =>
        _outgoing.Reader.TryPeek(out frame)
        && (delay == TimeSpan.Zero || time.GetElapsedTime(frame.QueuedAt) >= delay)
        && _outgoing.Reader.TryRead(out frame);

    private static void Write(ArrayBufferWriter<byte> buffer, Frame frame)
    {
        var header = buffer.GetSpan(HeaderBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, frame.Body.Length);
        header[4] = (byte)frame.Kind;
        BinaryPrimitives.WriteInt64LittleEndian(header[5..], frame.Call);
        buffer.Advance(HeaderBytes);
        buffer.Write(frame.Body.Span);
    }

    private readonly record struct Frame(
        FrameKind Kind,
        long Call,
        ReadOnlyMemory<byte> Body,
        long QueuedAt,
        Task? Answer
    )
    {
        public bool IsWanted => Answer is not { IsCompleted: true };
    }
}
