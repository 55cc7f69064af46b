using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Walks over a table, to which versions may be added meanwhile. It takes the gate for a few at a time.
/// </summary>
/// <param name="gate">Guards it; null if it does not change.</param>
internal sealed class TableCursor(MvccStore table, Lock? gate) : VersionCursor
{
    private const int FirstRows = 2;
    private const int MostRows = 256;

    private readonly Lock _gate = gate ?? new();
    private readonly List<MvccRow> _rows = [];
    private int _index;

    public override void Seek(ReadOnlySpan<byte> key, Timestamp at) => Fill(key, at, FirstRows);

    public override void Next()
    {
        if (++_index < _rows.Count)
            Show(new(_rows[_index].Key, _rows[_index].Version));
        else
            Fill(Key.Span, Timestamp.Previous, Math.Min(_rows.Count * 4, MostRows));
    }

    public override byte[]? KeyBefore(byte[]? key)
    {
        lock (_gate)
            return table.KeyBefore(key);
    }

    private void Fill(ReadOnlySpan<byte> key, Timestamp at, int rows)
    {
        _rows.Clear();
        _index = 0;
        lock (_gate)
            table.CopyFrom(key, at, rows, _rows);
        if (_rows is [var first, ..])
            Show(new(first.Key, first.Version));
        else
            ShowEnd();
    }
}
