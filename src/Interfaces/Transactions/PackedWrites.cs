using System.Collections;
using GrainDb.Interfaces.Keys;
using GrainDb.Shared.Writes;

namespace GrainDb.Interfaces.Transactions;

/// <summary>
/// The writes of a one-request transaction as the rows of a <see cref="WriteFrame"/>: at least one, in one keyspace,
/// with ascending keys. They stay bytes from the client to the log. A row has no condition, lease or unique rule.
/// <para>
/// It is a list of ordinary writes too, which it makes on demand. So code that does not know of it is slower, but
/// misses no row. Only <see cref="RequiresAbsence"/> is invisible that way, and needs <see cref="Unpack"/>.
/// </para>
/// Nodes of 0.7.0 cannot read it, and must not get it.
/// </summary>
/// <remarks>
/// A node does not pool their buffers. A call to another node can still read its rows after it has timed out, and the
/// leader keeps its records for followers that lag. A buffer that came back too early would store wrong bytes without
/// an error, and a pool would not save the copying.
/// </remarks>
[GenerateSerializer, Immutable, Alias("graindb.packed-writes")]
internal sealed record PackedWrites : IReadOnlyList<TransactWrite>
{
    // It does not travel, because the receiver finds it faster in the rows than in a message.
    [NonSerialized]
    private PackedIndex? _index;

    /// <exception cref="Errors.GrainDbException">The rows are malformed.</exception>
    public PackedWrites(string keyspace, string[] mediaTypes, ReadOnlyMemory<byte> bytes, int count)
    {
        Keyspace = keyspace;
        MediaTypes = mediaTypes;
        Bytes = bytes;
        Count = count;
        _index = PackedIndex.Of(bytes.Span, count, mediaTypes.Length);
    }

    /// <summary>Empty at a range, where the keys are routing keys.</summary>
    [Id(0)]
    public string Keyspace { get; init; }

    /// <summary>The media types to which the rows refer.</summary>
    [Id(1)]
    public string[] MediaTypes { get; }

    /// <summary>The rows, each a <see cref="FrameRow"/>.</summary>
    [Id(2)]
    public ReadOnlyMemory<byte> Bytes { get; }

    [Id(3)]
    public int Count { get; }

    /// <summary>The <see cref="KeyWrite.Writer"/> of all rows.</summary>
    [Id(4)]
    public ulong Writer { get; init; }

    /// <summary>
    /// Whether each row is also a check that its key does not exist. The request then has no other checks, and
    /// <see cref="TransactResult.FailedChecks"/> are indexes of rows.
    /// </summary>
    [Id(5)]
    public bool RequiresAbsence { get; init; }

    /// <summary>The bytes of all keys and values.</summary>
    public int DataBytes => Index.DataBytes;

    /// <summary>
    /// The rows with the lowest, the highest and the longest key, and with the longest value. If these keep the limits
    /// of sizes and lie in a range, then all rows do.
    /// </summary>
    public IEnumerable<KeyWrite> Extremes =>
        new[] { 0, Count - 1, Index.LongestKey, Index.LongestValue }.Distinct().Select(WriteAt);

    public IEnumerable<ReadOnlyMemory<byte>> Keys => Enumerable.Range(0, Count).Select(KeyAt);

    private PackedIndex Index => _index ??= PackedIndex.Of(Bytes.Span, Count, MediaTypes.Length);

    public TransactWrite this[int index] => new(Keyspace, WriteAt(index), Increment: null);

    /// <summary>Returns the same request with ordinary writes and checks.</summary>
    public static TransactRequest Unpack(TransactRequest request)
    {
        if (request.Writes is not PackedWrites rows)
            return request;
        return request with
        {
            Checks = rows.RequiresAbsence ? [.. rows.Keys.Select(IsAbsent)] : request.Checks,
            Writes = [.. rows],
        };

        TransactCheck IsAbsent(ReadOnlyMemory<byte> key) =>
            new(rows.Keyspace, key, CheckKind.NotExists, Timestamp.Zero, Value: default);
    }

    public FrameRow RowAt(int index) => FrameRow.Read(Bytes.Span[Index.Starts[index]..]);

    public ReadOnlyMemory<byte> KeyAt(int index)
    {
        var start = Index.Starts[index];
        return Bytes.Slice(start + FrameRow.HeadBytes, FrameRow.ReadKey(Bytes.Span[start..]).Length);
    }

    /// <summary>Makes an ordinary write of a row. It shares the row's memory.</summary>
    public KeyWrite WriteAt(int index)
    {
        var row = RowAt(index);
        var keyStart = Index.Starts[index] + FrameRow.HeadBytes;
        return new(
            Bytes.Slice(keyStart, row.Key.Length),
            row.IsDeletion ? WriteKind.Delete : WriteKind.Put,
            Bytes.Slice(keyStart + row.Key.Length, row.Value.Length),
            row.IsDeletion ? "" : MediaTypes[row.MediaType],
            WriteCondition.None,
            row.TimeToLive is { } milliseconds ? TimeSpan.FromMilliseconds((long)milliseconds) : null
        )
        {
            Writer = Writer,
        };
    }

    /// <summary>Returns the index of a key, or else the complement of the index of the next higher key.</summary>
    public int IndexOf(ReadOnlySpan<byte> key)
    {
        var bytes = Bytes.Span;
        var starts = Index.Starts;
        var low = 0;
        var high = starts.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var order = FrameRow.ReadKey(bytes[starts[middle]..]).SequenceCompareTo(key);
            if (order == 0)
                return middle;
            if (order < 0)
                low = middle + 1;
            else
                high = middle - 1;
        }

        return ~low;
    }

    public IEnumerator<TransactWrite> GetEnumerator()
    {
        for (var i = 0; i < Count; i++)
            yield return this[i];
    }

    public override string ToString() => $"{Count} packed writes";

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
