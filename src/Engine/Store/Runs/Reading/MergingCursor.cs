using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>Walks over several layers as over one. A version that two of them have appears once.</summary>
internal sealed class MergingCursor(VersionCursor[] layers) : VersionCursor
{
    // The layers that have versions left, with the next version last. They are too few for a heap to pay.
    private readonly List<VersionCursor> _order = new(layers.Length);

    public override MvccVersion Read() => _order[^1].Read();

    public override void Seek(ReadOnlySpan<byte> key, Timestamp at)
    {
        _order.Clear();
        foreach (var layer in layers)
        {
            layer.Seek(key, at);
            Insert(layer);
        }

        ShowFirst();
    }

    public override void Next()
    {
        while (_order is [.., var layer] && layer.Timestamp == Timestamp && layer.IsAt(Key.Span))
        {
            _order.RemoveAt(_order.Count - 1);
            layer.Next();
            Insert(layer);
        }

        ShowFirst();
    }

    public override byte[]? KeyBefore(byte[]? key)
    {
        byte[]? last = null;
        foreach (var layer in layers)
        {
            if (layer.KeyBefore(key) is { } own && (last is null || own.AsSpan().SequenceCompareTo(last) > 0))
                last = own;
        }

        return last;
    }

    private void Insert(VersionCursor layer)
    {
        if (!layer.IsValid)
            return;
        var index = _order.Count;
        while (
            index > 0
            && BlockEntry.Compare(
                _order[index - 1].Key.Span,
                _order[index - 1].Timestamp,
                layer.Key.Span,
                layer.Timestamp
            ) < 0
        )
            index--;
        _order.Insert(index, layer);
    }

    private void ShowFirst()
    {
        if (_order is [.., var first])
            Show(first.Entry);
        else
            ShowEnd();
    }
}
