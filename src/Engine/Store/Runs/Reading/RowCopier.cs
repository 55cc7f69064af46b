using System.Runtime.InteropServices;
using GrainDb.Engine.Mvcc;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Copies the rows that outlive their cursor's step. A pooled block is overwritten, and a cached one must not be kept
/// in memory either, because answers are limited by their own bytes. The rows of one answer share a few arrays.
/// </summary>
internal struct RowCopier
{
    private const int MaxChunkBytes = 32 << 10;

    private Memory<byte> _rest;
    private int _copied;

    /// <summary>Copies a row into an array of its own.</summary>
    public static MvccRow CopyAlone(in MvccRow row) => default(RowCopier).Copy(row);

    public MvccRow Copy(in MvccRow row)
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
