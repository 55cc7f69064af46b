using System.Buffers;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Wal;

/// <summary>
/// Copies encoded records from one segment through a pooled buffer, without an allocation for each record. It reads
/// only durable bytes and verifies every record, so damage is reported here instead of being sent.
/// </summary>
internal sealed class EncodedReader(IWalFile file, SegmentSpan span) : IDisposable
{
    private const int WindowBytes = 64 << 10;

    private byte[] _window = [];
    private long _windowStart;
    private int _windowBytes;

    /// <summary>Copies the records from <paramref name="from"/> on.</summary>
    /// <param name="from">The first record to copy.</param>
    /// <param name="room">
    /// The most bytes to copy. The first record is copied in any case if <paramref name="atLeastOne"/>.
    /// </param>
    /// <param name="atLeastOne">Whether no record has been copied yet.</param>
    /// <param name="destination">Receives the records.</param>
    /// <param name="last">The last copied record; unchanged if there was none.</param>
    /// <param name="bytes">The number of copied bytes.</param>
    /// <returns>Whether all records of the segment did fit.</returns>
    public bool Copy(Lsn from, int room, bool atLeastOne, IBufferWriter<byte> destination, ref Lsn last, out int bytes)
    {
        bytes = 0;
        for (var position = span.Start; position < span.End; )
        {
            if (!BatchFrame.TryDecode(Get(position, BatchFrame.Bytes), span.Salt, out var frame))
                throw Corrupt(position, "batch header is damaged");
            position += BatchFrame.Bytes;
            var end = position + frame.RecordBytes;
            if (frame.NextLsn <= from)
                position = end;
            while (position < end)
            {
                var record = ReadRecord(position, end);
                var lsn = WalRecordCodec.LsnOf(record);
                position += record.Length;
                if (lsn < from)
                    continue;
                if (record.Length > room - bytes && !(atLeastOne && bytes == 0))
                    return false;
                destination.Write(record);
                bytes += record.Length;
                last = lsn;
            }
        }

        return true;
    }

    public void Dispose() => BufferPool.Return(_window);

    private ReadOnlySpan<byte> ReadRecord(long position, long end)
    {
        if (!WalRecordCodec.TryReadSize(Get(position, sizeof(uint)), out var size) || size > end - position)
            throw Corrupt(position, "invalid record length");
        var record = Get(position, size);
        return WalRecordCodec.TryVerify(record, out _, out var problem) ? record : throw Corrupt(position, problem);
    }

    private ReadOnlySpan<byte> Get(long position, int count)
    {
        if (position + count > span.End)
            throw Corrupt(position, "the log ends inside a record");
        if (position < _windowStart || position + count > _windowStart + _windowBytes)
        {
            if (_window.Length < Math.Max(count, WindowBytes))
            {
                BufferPool.Return(_window);
                _window = BufferPool.Rent(Math.Max(count, WindowBytes));
            }

            _windowStart = position;
            _windowBytes = file.Read(position, _window.AsSpan(0, (int)Math.Min(_window.Length, span.End - position)));
            if (_windowBytes < count)
                throw Corrupt(position, "the file is truncated");
        }

        return _window.AsSpan((int)(position - _windowStart), count);
    }

    private WalCorruptionException Corrupt(long offset, string reason) => new(span.Path, offset, reason);
}
