using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GrainDb.Engine.Mvcc;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Copies those rows of one answer that may not stay where they lie, into a few arrays that they share. A pooled block
/// is overwritten. Any other block may be kept, but only while the answer uses about half of what it keeps, because
/// answers are limited by their own bytes.
/// </summary>
internal struct RowCopier
{
    private const int MaxChunkBytes = 32 << 10;

    /// <summary>So many bytes of blocks may be kept for any answer, however small.</summary>
    private const int SpareBlockBytes = 20 << 10;

    private Memory<byte> _rest;
    private int _copied;
    private InlineArray8<byte[]?> _lastKeptBlocks; // the rows of several layers alternate
    private int _keptBlocks;
    private long _keptBlockBytes;
    private long _rowBytes;

    /// <summary>Copies a row into an array of its own.</summary>
    public static MvccRow CopyAlone(in MvccRow row) => default(RowCopier).Copy(row);

    /// <summary>Returns the row or a copy, whose memory stays valid.</summary>
    public MvccRow Keep(in MvccRow row, RowMemory memory)
    {
        _rowBytes += row.Key.Length + row.Version.Value.Length;
        return memory == RowMemory.Table || (memory == RowMemory.Block && TryKeepBlockOf(row)) ? row : Copy(row);
    }

    private bool TryKeepBlockOf(in MvccRow row)
    {
        MemoryMarshal.TryGetArray(row.Key, out var key);
        var block = key.Array!;
        Span<byte[]?> last = _lastKeptBlocks;
        foreach (var kept in last)
        {
            if (kept == block)
                return true;
        }

        if (_keptBlockBytes + block.Length > SpareBlockBytes + (2 * _rowBytes))
            return false;
        last[_keptBlocks++ % last.Length] = block;
        _keptBlockBytes += block.Length;
        return true;
    }

    private MvccRow Copy(in MvccRow row)
    {
        var (key, value) = (row.Key, row.Version.Value);
        if (HasOwnArray(value))
            return row with { Key = key.ToArray() };
        var length = key.Length + value.Length;
        if (_rest.Length < length)
            _rest = GC.AllocateUninitializedArray<byte>(Math.Max(length, _copied));
        var both = _rest[..length];
        _rest = _rest[length..];
        _copied = Math.Min(_copied + length, MaxChunkBytes);
        key.Span.CopyTo(both.Span);
        value.Span.CopyTo(both.Span[key.Length..]);
        return new(both[..key.Length], row.Version with { Value = both[key.Length..] });
    }

    /// <summary>Only a value that lies apart fills an array, and that array is never pooled.</summary>
    private static bool HasOwnArray(ReadOnlyMemory<byte> value) =>
        !value.IsEmpty && MemoryMarshal.TryGetArray(value, out var part) && part.Count == part.Array!.Length;
}
