using System.IO.Pipelines;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// Passes large messages to a silo's connection in chunks. Orleans asks for one buffer for a whole message, and a pipe
/// would take that from the shared pool. That pool keeps an array of each size for each thread, outside any budget:
/// 40 MiB on a leader with ten threads and appends of 3 MB.
/// </summary>
internal sealed class ChunkingWriter(PipeWriter inner) : PipeWriter
{
    public const int ChunkBytes = BufferPool.MaxSharedBytes;

    /// <summary>The buffer that the caller is filling; null if that is the pipe's own.</summary>
    private byte[]? _large;

    /// <summary>Comes after all other middleware, because TLS has a pipe of its own.</summary>
    public static void AddTo(ISiloBuilder silo) =>
        silo.Services.PostConfigure<SiloConnectionOptions>(options =>
        {
            options.ConfigureSiloInboundConnection(Wrap);
            options.ConfigureSiloOutboundConnection(Wrap);
            options.ConfigureGatewayInboundConnection(Wrap);
        });

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        _large = sizeHint > ChunkBytes ? BufferPool.Rent(sizeHint) : null;
        return _large is null ? inner.GetMemory(sizeHint) : _large;
    }

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        if (_large is not { } large)
        {
            inner.Advance(bytes);
            return;
        }

        _large = null;
        for (var at = 0; at < bytes; at += ChunkBytes)
        {
            var length = Math.Min(ChunkBytes, bytes - at);
            large.AsSpan(at, length).CopyTo(inner.GetSpan(length));
            inner.Advance(length);
        }

        BufferPool.Return(large);
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
        inner.FlushAsync(cancellationToken);

    public override void CancelPendingFlush() => inner.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    private static void Wrap(IConnectionBuilder builder) =>
        builder.Use(next =>
            connection =>
            {
                var pipes = connection.Transport;
                connection.Transport = new Pipes(pipes.Input, new ChunkingWriter(pipes.Output));
                return next(connection);
            }
        );

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
