using System.Buffers;
using GrainDb.Interfaces.Values;

namespace GrainDb.Api.Requests;

/// <summary>A growing buffer from the array pool. It keeps its content until <see cref="Clear"/>.</summary>
internal sealed class PooledBuffer : IBufferWriter<byte>, IDisposable
{
    private const int FirstBytes = 16 * 1024;

    private byte[] _bytes = BufferPool.Rent(FirstBytes);

    public int Length { get; private set; }

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Length);

    public void Clear() => Length = 0;

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, _bytes.Length - Length);
        Length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return _bytes.AsMemory(Length);
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return _bytes.AsSpan(Length);
    }

    public void Dispose()
    {
        var bytes = _bytes;
        _bytes = [];
        Length = 0;
        if (bytes.Length > 0)
            BufferPool.Return(bytes);
    }

    private void Reserve(int bytes)
    {
        var needed = Math.Max(bytes, 1);
        if (_bytes.Length - Length >= needed)
            return;
        var larger = BufferPool.Rent(
            Math.Max(checked(Length + needed), Math.Min(_bytes.Length, Array.MaxLength / 2) * 2)
        );
        Written.CopyTo(larger);
        BufferPool.Return(_bytes);
        _bytes = larger;
    }
}
