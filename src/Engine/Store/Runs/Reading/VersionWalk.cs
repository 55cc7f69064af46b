using System.Runtime.CompilerServices;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>
/// The walk over tables and runs as over one layer. A version that two of them have appears once. It allocates nothing
/// for a version, and copies no key: it compares the first layer with the second one after each step, and so knows
/// beforehand whether another layer goes on with the same key.
/// </summary>
/// <param name="layers">It owns them.</param>
internal sealed class VersionWalk(VersionCursor[] layers) : VersionCursor
{
    // From _first on: the layers that have versions left, in the order of those. They are too few for a heap to pay.
    private readonly VersionCursor[] _order = new VersionCursor[layers.Length];
    private int _first = layers.Length;
    private bool _secondHasSameKey;

    public override RowMemory Memory => _order[_first].Memory;

    public override int Payload => _order[_first].Payload;

    public override ReadOnlyMemory<byte> ReadValue() => _order[_first].ReadValue();

    public override void Seek(ReadOnlySpan<byte> key, Timestamp at)
    {
        _first = _order.Length;
        foreach (var layer in layers)
        {
            layer.Seek(key, at);
            if (!layer.IsValid)
                continue;
            _order[--_first] = layer;
            PlaceFirst(layer);
        }

        if (_first < _order.Length)
            Show(_order[_first]);
        else
            ShowEnd();
    }

    public override void Next()
    {
        do
        {
            var layer = _order[_first];
            ContinuesKey = _secondHasSameKey;
            layer.Next();
            if (layer.IsValid)
            {
                ContinuesKey |= layer.ContinuesKey;
                if (_first + 1 < _order.Length)
                    PlaceFirst(layer);
            }
            else if (++_first < _order.Length)
            {
                CompareFirstKeys();
            }
            else
            {
                ShowEnd();
                return;
            }
        } while (ContinuesKey && _order[_first].Timestamp == Timestamp);

        Show(_order[_first]);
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

    public override void Dispose()
    {
        foreach (var layer in layers)
            layer.Dispose();
    }

    /// <summary>Moves the first layer behind those whose versions come earlier.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void PlaceFirst(VersionCursor layer)
    {
        var (place, order) = (_first, -1);
        for (; place + 1 < _order.Length; place++)
        {
            var next = _order[place + 1];
            order = layer.Key.SequenceCompareTo(next.Key);
            if (order < 0 || (order == 0 && layer.Timestamp >= next.Timestamp))
                break;
            _order[place] = next;
        }

        if (place == _first)
        {
            _secondHasSameKey = order == 0;
            return;
        }

        _order[place] = layer;
        CompareFirstKeys();
    }

    private void CompareFirstKeys() =>
        _secondHasSameKey = _first + 1 < _order.Length && _order[_first].Key.SequenceEqual(_order[_first + 1].Key);
}
