using System.Buffers;

namespace GrainDb.Interfaces.Values;

/// <summary>
/// Lends buffers whose size depends on the values in them. The shared pool keeps an array of each size for each
/// thread, which for large ones adds up to a fifth of a small heap. So these come from a pool that keeps few.
/// </summary>
internal static class BufferPool
{
    public const int MaxSharedBytes = 128 << 10;

    public const int MaxKeptBytes = 4 << 20;

    private static readonly ArrayPool<byte> Large = ArrayPool<byte>.Create(MaxKeptBytes, maxArraysPerBucket: 2);

    /// <summary>The simulator sets it, so that whoever still reads a returned buffer gets wrong bytes.</summary>
    public static bool OverwritesReturned { get; set; }

    public static byte[] Rent(int bytes) => PoolOf(bytes).Rent(bytes);

    public static void Return(byte[] buffer)
    {
        if (OverwritesReturned)
            buffer.AsSpan().Fill(0xDB);
        PoolOf(buffer.Length).Return(buffer);
    }

    private static ArrayPool<byte> PoolOf(int bytes) => bytes <= MaxSharedBytes ? ArrayPool<byte>.Shared : Large;
}
