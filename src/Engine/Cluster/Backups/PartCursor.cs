using System.Buffers.Binary;
using System.Security.Cryptography;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Reads the versions of one part, each byte once. A merge has hundreds of cursors, so each holds only its buffer and
/// one key: no block, no value and no open file. A block's checksum is therefore checked after its versions were
/// returned. Blocks.
/// </summary>
internal sealed class PartCursor(BackupFile file, BackupExtent extent, int bufferBytes) : IDisposable
{
    private readonly byte[] _buffer = new byte[Math.Min(bufferBytes, extent.Length)];
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly long _end = extent.Offset + extent.Length;
    private Memory<byte> _buffered;
    private long _position = extent.Offset;
    private long _blockStart;
    private long _blockEnd = extent.Offset;
    private uint _checksum = Crc32C.Start;
    private uint _storedChecksum = Crc32C.Compute([]);
    private byte _flags;

    public byte[] Key { get; private set; } = [];

    public Timestamp Timestamp { get; private set; }

    /// <summary>Reads the next key and timestamp. <see cref="ReadVersion"/> must follow.</summary>
    public bool MoveNext()
    {
        if (_position == _blockEnd && !BeginBlock())
            return false;
        _flags = (byte)ReadNumber(sizeof(byte));
        Key = ReadSized(MvccLimits.MaxKeyBytes);
        Timestamp = new(ReadNumber(sizeof(ulong)));
        return _flags is 0 or VersionBlock.Tombstone or VersionBlock.Expires ? true : throw Damaged("wrong flags");
    }

    public MvccRow ReadVersion()
    {
        var expiresAt = new Timestamp(_flags == VersionBlock.Expires ? ReadNumber(sizeof(ulong)) : 0);
        var value = ReadSized(MvccLimits.MaxValueBytes);
        return new(Key, new(Timestamp, _flags == VersionBlock.Tombstone, expiresAt, value));
    }

    /// <summary>Skips the rest of the present block, and checks it.</summary>
    public void EndBlock()
    {
        while (_position < _blockEnd)
            Read(new byte[Math.Min(_blockEnd - _position, VersionBlock.TargetBytes)]);
        if (Crc32C.Finish(_checksum) != _storedChecksum)
            throw Damaged("a wrong checksum");
    }

    public void Dispose() => _hash.Dispose();

    private bool BeginBlock()
    {
        EndBlock();
        if (_position == _end)
        {
            file.RequireHash(extent, _hash);
            return false;
        }

        (_blockStart, _blockEnd) = (_position, Math.Min(_position + BackupFormat.BlockHeaderBytes, _end));
        var length = (long)ReadNumber(sizeof(uint));
        _storedChecksum = (uint)ReadNumber(sizeof(uint));
        if (length == 0 || length > Math.Min(_end - _position, BackupFormat.MaxBlockBytes))
            throw Damaged("a wrong length");
        (_blockEnd, _checksum) = (_position + length, Crc32C.Start);
        return true;
    }

    private ulong ReadNumber(int bytes)
    {
        Span<byte> number = stackalloc byte[sizeof(ulong)];
        number.Clear();
        Read(number[..bytes]);
        return BinaryPrimitives.ReadUInt64LittleEndian(number);
    }

    private byte[] ReadSized(int maxBytes)
    {
        var length = 0UL;
        for (var (shift, digit) = (0, 0x80UL); digit >= 0x80; shift += 7)
        {
            digit = ReadNumber(sizeof(byte));
            length |= (digit & 0x7F) << shift;
            if (length > (ulong)maxBytes)
                throw Damaged("a version with a wrong length");
        }

        var bytes = new byte[length];
        Read(bytes);
        return bytes;
    }

    private void Read(Span<byte> destination)
    {
        if (destination.Length > _blockEnd - _position)
            throw Damaged("a version with a wrong length");
        var count = Math.Min(destination.Length, _buffered.Length);
        _buffered.Span[..count].CopyTo(destination);
        _buffered = _buffered[count..];
        var rest = destination[count..];
        if (rest.Length > _buffer.Length)
            Fetch(_position + count, rest);
        else if (!rest.IsEmpty)
        {
            var filled = _buffer.AsMemory(0, (int)Math.Min(_buffer.Length, _end - _position - count));
            Fetch(_position + count, filled.Span);
            filled.Span[..rest.Length].CopyTo(rest);
            _buffered = filled[rest.Length..];
        }

        _position += destination.Length;
        _checksum = Crc32C.Append(_checksum, destination);
    }

    private void Fetch(long offset, Span<byte> destination)
    {
        file.ReadExactly(offset, destination);
        _hash.AppendData(destination);
    }

    private InvalidDataException Damaged(string what) => file.Damaged($"the block at byte {_blockStart} has {what}");
}
