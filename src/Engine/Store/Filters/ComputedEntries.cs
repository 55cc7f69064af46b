using System.Buffers;
using System.Buffers.Binary;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Filters;

/// <summary>
/// The entries that the build of an index needs for a page of keys, as many as one transaction takes. They travel in a
/// single row, each behind its length, because thousands of rows would cost more to serialize than to compute.
/// </summary>
internal sealed class ComputedEntries(WantedEntries wanted, EntrySet set) : Digest
{
    /// <summary>The old and new entries of one more key still fit into a transaction.</summary>
    public const int FullBytes = 2 << 20;

    private readonly ArrayBufferWriter<byte> _packed = new();
    private byte[][] _considered = [];
    private int _count;
    private DigestRow? _merged;

    public override int Walks => Layout.Fields.Length;

    /// <summary>A page has the entries of one range only.</summary>
    public override bool IsFull => _merged is not null;

    private IndexLayout Layout => field ??= new(new(Name: "", Prefix: [], Suffix: [], wanted.Fields));

    public static IEnumerable<ReadOnlyMemory<byte>> Unpack(DigestRow row)
    {
        for (ReadOnlyMemory<byte> rest = row.SortKey; !rest.IsEmpty; )
        {
            var end = sizeof(int) + BinaryPrimitives.ReadInt32LittleEndian(rest.Span);
            yield return rest[sizeof(int)..end];
            rest = rest[end..];
        }
    }

    public override bool Consider(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        Consider(key, "application/json", value);

    /// <summary>The same for any stored value. Its media type and its encoding decide which entries it has.</summary>
    public bool Consider(ReadOnlySpan<byte> key, string contentType, ReadOnlySpan<byte> value)
    {
        _considered = Layout.EntriesOf(key, contentType, value, set, wanted.OnlyLenient);
        return _considered is not [];
    }

    public override bool TryKeep()
    {
        if (_count >= wanted.Count || _packed.WrittenCount >= FullBytes)
            return false;
        foreach (var entry in _considered)
        {
            BinaryPrimitives.WriteInt32LittleEndian(_packed.GetSpan(sizeof(int)), entry.Length);
            _packed.Advance(sizeof(int));
            _packed.Write(entry);
        }

        _count += _considered.Length;
        return true;
    }

    public override bool TryMerge(IReadOnlyList<DigestRow> rows)
    {
        if (rows is not [var row])
            return true;
        if (_merged is not null)
            return false;
        _merged = row;
        return true;
    }

    public override DigestRow[] ToRows()
    {
        if (_merged is not null)
            return [_merged];
        return _count == 0 ? [] : [new(_packed.WrittenSpan.ToArray())];
    }
}
