using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Values;
using K4os.Compression.LZ4;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Gets one block of versions after the other for a <see cref="RunCursor"/>. A block that will not enter the cache is
/// decompressed into a pooled buffer, and only its front until somebody asks for a value. The further a cursor goes,
/// the more blocks are read with one call. Whatever fails here is read again by the directory, which handles damage.
/// </summary>
internal sealed class BlockReader(RunDirectory directory, ReadMode mode) : IDisposable
{
    private const int MaxReadBytes = BufferPool.MaxSharedBytes;

    private byte[]? _stored;
    private (long File, int Offset, int Length) _read;
    private byte[]? _plain;
    private BlockHandle _handle;
    private bool _hasOnlyFront;
    private bool _wereValuesUsed = true;

    /// <summary>How many bytes the next call may read. It is zero after a seek, and then doubles.</summary>
    public int ReadAheadBytes { get; set; }

    /// <summary>Returns a block, which is valid until the next call. It may have only its front.</summary>
    /// <param name="file">The file.</param>
    /// <param name="handle">The block.</param>
    /// <param name="cursor">Tells which blocks follow.</param>
    /// <exception cref="WalCorruptionException">The block is damaged.</exception>
    public RunBlock Read(RunFile file, BlockHandle handle, RunCursor cursor)
    {
        // A reader of the last block's values probably wants these too, and would decompress the front twice.
        var wantsValues = _wereValuesUsed;
        _wereValuesUsed = false;
        _hasOnlyFront = false;
        if (mode == ReadMode.CacheIfRepeated && directory.ReadBlock(file, handle, ReadMode.CacheOnly) is { } cached)
            return cached;
        if (
            mode == ReadMode.ThroughCache
            || (mode == ReadMode.CacheIfRepeated && directory.NoteMiss(file, handle, mayEnter: wantsValues))
        )
            return directory.ReadBlock(file, handle, ReadMode.ThroughCache)!.Value;

        _handle = handle;
        if (TryReadStored(file, cursor) && Crc32C.Compute(Stored) == handle.Crc && TryDecode(wantsValues) is { } block)
            return block;
        _read = default;
        ReadAheadBytes = 0;
        return directory.ReadBlock(file, handle, ReadMode.PastCache)!.Value;
    }

    public bool IsPooled(in RunBlock block) => block.Bytes == _plain;

    /// <summary>Completes the last block. Its front stays as it is.</summary>
    public void EnsureValues()
    {
        _wereValuesUsed = true;
        if (_hasOnlyFront)
            DecodeValues();
    }

    public void Dispose()
    {
        Return(ref _stored);
        Return(ref _plain);
        _read = default;
    }

    private ReadOnlySpan<byte> Stored => _stored.AsSpan(_handle.Offset - _read.Offset, _handle.StoredBytes);

    private static Span<byte> Rent(ref byte[]? buffer, int bytes)
    {
        if (buffer?.Length < bytes)
            Return(ref buffer);
        return (buffer ??= BufferPool.Rent(bytes)).AsSpan(0, bytes);
    }

    private static void Return(ref byte[]? buffer)
    {
        if (buffer is not null)
            BufferPool.Return(buffer);
        buffer = null;
    }

    private bool TryReadStored(RunFile file, RunCursor cursor)
    {
        if (_read.File == file.Id && _handle.Offset >= _read.Offset && _handle.End <= _read.Offset + _read.Length)
            return true;
        var length = (int)(cursor.EndOfFollowing(_handle, ReadAheadBytes) - _handle.Offset);
        ReadAheadBytes = Math.Min(2 * Math.Max(length, ReadAheadBytes), MaxReadBytes);
        _read = default;
        if (!directory.TryReadStored(file, _handle.Offset, Rent(ref _stored, length)))
            return false;
        _read = (file.Id, _handle.Offset, length);
        return true;
    }

    private RunBlock? TryDecode(bool withValues)
    {
        var plain = Rent(ref _plain, _handle.Length);
        if (!withValues && _handle.IsCompressed && TryDecodeFront(plain))
        {
            _hasOnlyFront = true;
            return RunBlock.Of(_plain!);
        }

        if (!_handle.TryDecode(Stored, plain))
            return null;
        return RunBlock.Of(RunBlock.IsOld(plain) ? OldBlock.Convert(plain) : _plain!);
    }

    private bool TryDecodeFront(Span<byte> plain)
    {
        var header = plain[..Math.Min(plain.Length, RunBlock.HeaderBytes)];
        if (LZ4Codec.PartialDecode(Stored, header) != RunBlock.HeaderBytes || RunBlock.IsOld(header))
            return false;
        var front = plain[..RunBlock.FrontBytesOf(header)];
        return LZ4Codec.PartialDecode(Stored, front) == front.Length;
    }

    private void DecodeValues()
    {
        if (!_handle.TryDecode(Stored, _plain.AsSpan(0, _handle.Length)))
            throw new InvalidDataException("a block of a run has the right checksum, but cannot be decompressed");
        _hasOnlyFront = false;
    }
}
