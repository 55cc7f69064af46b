using System.Buffers;
using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Walks over a table, to which versions may be added meanwhile. It takes the gate for a few at a time.
/// </summary>
/// <param name="gate">Guards it; null if it does not change.</param>
/// <param name="firstRows">How many versions its reader probably needs after a seek.</param>
internal sealed class TableCursor(MvccStore table, Lock? gate, int firstRows = 4) : VersionCursor
{
    public const int MostRows = 128;

    private readonly Lock _gate = gate ?? new();
    private TableRow[]? _rows;
    private int _used;
    private int _count;
    private int _index;
    private bool _hasLast;

    /// <summary>
    /// For a scan at this timestamp, it may leave out the versions that newer ones hide. Otherwise the scan's cost
    /// would grow with the versions of its keys.
    /// </summary>
    public Timestamp Snapshot { get; init; }

    public override RowMemory Memory => RowMemory.Table;

    public override int Payload => Key.Length + _rows![_index].Entry.ValueLength;

    public override ReadOnlyMemory<byte> ReadValue()
    {
        ref var row = ref _rows![_index];
        return new(row.ValuePage, row.Entry.ValueOffset, row.Entry.ValueLength);
    }

    public override void Seek(ReadOnlySpan<byte> key, Timestamp at) => Fill(key, at, Math.Min(firstRows, MostRows));

    public override void Next()
    {
        if (++_index < _count)
            ShowRow();
        else
            Refill();
    }

    public override byte[]? KeyBefore(byte[]? key)
    {
        lock (_gate)
            return table.KeyBefore(key);
    }

    public override void Dispose()
    {
        if (_rows is null)
            return;
        _rows.AsSpan(0, _used).Clear(); // the pool must not keep the pages of a flushed table
        ArrayPool<TableRow>.Shared.Return(_rows);
        _rows = null;
    }

    private void Refill()
    {
        if (_hasLast)
        {
            ShowEnd();
            return;
        }

        var key = Key;
        Fill(key, Timestamp.Previous, Math.Min(_count * 4, MostRows));
        ContinuesKey = IsAt(key);
    }

    private void Fill(ReadOnlySpan<byte> key, Timestamp at, int rows)
    {
        _rows ??= ArrayPool<TableRow>.Shared.Rent(MostRows);
        _used = Math.Max(_used, rows);
        _index = 0;
        lock (_gate)
            _count = table.CopyFrom(key, at, Snapshot, _rows.AsSpan(0, rows));
        _hasLast = _count < rows;
        if (_count > 0)
            ShowRow();
        else
            ShowEnd();
    }

    private void ShowRow()
    {
        ref var row = ref _rows![_index];
        ref var entry = ref row.Entry;
        Show(
            row.KeyPage,
            entry.KeyOffset,
            entry.KeyLength,
            new(entry.Timestamp),
            entry.IsTombstone,
            new(row.ExpiresAt)
        );
        ContinuesKey = row.ContinuesKey;
    }
}
