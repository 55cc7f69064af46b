using System.Buffers;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wal;

/// <content>Reading encoded records, for other replicas.</content>
internal sealed partial class WriteAheadLog
{
    /// <summary>
    /// Copies whole records as they are encoded in the log, for <see cref="WalBatch.AddEncoded"/>. They begin at
    /// <paramref name="from"/> without gaps, and end at most at the last record that was durable when the call began.
    /// Appends may run at the same time.
    /// </summary>
    /// <param name="from">The first record to copy.</param>
    /// <param name="maxBytes">The most bytes to copy. One record is copied in any case.</param>
    /// <param name="destination">Receives the records. After an exception its content is invalid.</param>
    /// <param name="last">The last copied record; the one before <paramref name="from"/> if there is none.</param>
    /// <returns>The number of copied bytes; 0 only after the last durable record.</returns>
    /// <exception cref="LogTruncatedException">
    /// <paramref name="from"/> is below <see cref="FirstLsn"/>, perhaps because of a prefix truncation during the call.
    /// </exception>
    /// <exception cref="LogReplacedException">
    /// The suffix was truncated or a snapshot installed during the call.
    /// </exception>
    /// <exception cref="WalCorruptionException">A file has been damaged since it was opened.</exception>
    public int ReadEncoded(Lsn from, int maxBytes, IBufferWriter<byte> destination, out Lsn last)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(maxBytes);
        if (from < FirstLsn)
            throw new LogTruncatedException(FirstLsn);
        last = new(from.Value - 1);
        var (spans, tail, replacements) = Snapshot(from);
        var total = 0;
        try
        {
            foreach (var span in spans)
            {
                using var file = OpenForReplay(span.Path, replacements);
                using var reader = new EncodedReader(file, span);
                var complete = reader.Copy(
                    from,
                    maxBytes - total,
                    atLeastOne: total == 0,
                    destination,
                    ref last,
                    out var bytes
                );
                total += bytes;
                if (complete && total < maxBytes)
                    continue;
                tail = [];
                break;
            }
        }
        catch (WalCorruptionException)
        {
            ThrowIfReplaced(replacements);
            throw;
        }

        ThrowIfReplaced(replacements);
        for (
            var rest = tail.AsSpan();
            !rest.IsEmpty && WalRecordCodec.TryReadSize(rest, out var size);
            rest = rest[size..]
        )
        {
            if (total > 0 && size > maxBytes - total)
                break;
            destination.Write(rest[..size]);
            (total, last) = (total + size, WalRecordCodec.LsnOf(rest));
        }

        return total;
    }
}
