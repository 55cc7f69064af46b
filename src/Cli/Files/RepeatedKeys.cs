using GrainDb.Cli.Printing;
using GrainDb.Client;

namespace GrainDb.Cli.Files;

/// <summary>
/// Finds the first row that replaces an earlier one, as after a wrong <c>--key-from</c>, or where a spreadsheet has
/// rounded long numbers. It remembers only recent keys, so that memory does not grow with the file.
/// </summary>
internal sealed class RepeatedKeys
{
    private const int RememberedKeys = 10_000;

    private readonly Dictionary<Key, long> _lines = [];
    private readonly Queue<Key> _order = [];

    public string? Warning { get; private set; }

    public void Add(long line, Key key)
    {
        if (!_lines.TryAdd(key, line))
        {
            Warning ??=
                $"line {line} repeats the key '{Shown.Cut(Shown.Key(key.Bytes))}' of line {_lines[key]}. "
                + "The last row of each key wins.";
            return;
        }

        _order.Enqueue(key);
        if (_order.Count > RememberedKeys)
            _lines.Remove(_order.Dequeue());
    }
}
