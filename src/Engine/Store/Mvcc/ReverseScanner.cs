using System.Runtime.CompilerServices;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// One slice of a descending scan over the tree. Its cost depends on the number of keys and not on their versions,
/// because it uses a search to skip long version chains.
/// </summary>
internal ref struct ReverseScanner
{
    // The most entries of a chain to step over before a search is cheaper.
    private const int MaxSteps = 16;

    private readonly VersionSlabs _slabs;
    private readonly VersionTree _tree;
    private readonly ulong _at;
    private readonly int _limit;
    private readonly int _maxBytes;
    private readonly bool _keysOnly;
    private readonly List<MvccRow> _into;
    private readonly DeadKeyFinder? _finder;
    private int _rows;
    private long _bytes;
    private int _examined;

    public ReverseScanner(
        VersionSlabs slabs,
        VersionTree tree,
        ulong at,
        int limit,
        int maxBytes,
        bool keysOnly,
        List<MvccRow> into,
        DeadKeyFinder? finder
    )
    {
        _slabs = slabs;
        _tree = tree;
        _at = at;
        _limit = limit;
        _maxBytes = maxBytes;
        _keysOnly = keysOnly;
        _into = into;
        _finder = finder;
    }

    private readonly bool IsFull =>
        _rows >= _limit || _bytes >= _maxBytes || _examined >= MvccLimits.MaxExaminedPerSlice;

    /// <summary>
    /// Scans in descending order from before <paramref name="to"/> to <paramref name="from"/>. Both must be the first
    /// version of a key or the end.
    /// </summary>
    public MvccScanResult Scan(TreePosition from, TreePosition to)
    {
        var position = to;
        while (position != from)
        {
            if (IsFull)
                return Result(position.Entry.Key(_slabs));
            position = ReverseKey(Before(position));
            Pass(position.Entry);
        }

        return Result([]) with
        {
            ResumeKey = null,
        };
    }

    // Begins at the oldest version of a key, adds the key's row if it is visible, and returns its newest version.
    private TreePosition ReverseKey(TreePosition position)
    {
        TreePosition visible = default;
        for (var steps = 0; ; steps++)
        {
            _examined++;
            var isVisible = position.Entry.Timestamp <= _at;
            if (isVisible)
                visible = position;
            if (!ContinuesKey(position))
                break;
            if (steps == MaxSteps)
            {
                var key = position.Entry.Key(_slabs);
                if (isVisible)
                    visible = _tree.Seek(key, _at);
                position = _tree.Seek(key, ulong.MaxValue);
                break;
            }

            position = Before(position);
        }

        if (visible.Leaf is not null && visible.Entry.IsLiveAt(_slabs, _at))
            Add(visible.Entry);
        return position;
    }

    private readonly void Pass(in VersionEntry newest)
    {
        if (newest.Timestamp <= _at && !newest.IsLiveAt(_slabs, _at))
            _finder?.PassDead();
        else
            _finder?.PassOther(newest.Key(_slabs));
    }

    private readonly bool ContinuesKey(TreePosition position) =>
        position.Index > 0
            ? position.Leaf!.ContinuesKey(_slabs, position.Index)
            : position.Leaf!.ContinuesKeyOfPrevious(_slabs);

    private readonly TreePosition Before(TreePosition position)
    {
        if (position.Leaf is null)
            return new(_tree.Last, _tree.Last.Count - 1);
        return position.Index > 0
            ? new(position.Leaf, position.Index - 1)
            : new(position.Leaf.Previous, position.Leaf.Previous!.Count - 1);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Add(in VersionEntry entry)
    {
        _rows++;
        _bytes += entry.KeyLength;
        var key = _slabs.Keys.Memory(entry.KeyPage, entry.KeyOffset, entry.KeyLength);
        if (_keysOnly)
        {
            _into.Add(
                new(key, new(new Timestamp(entry.Timestamp), false, new Timestamp(entry.ExpiresAt(_slabs)), default))
            );
            return;
        }

        _bytes += entry.ValueLength;
        _into.Add(new(key, entry.ToVersion(_slabs)));
    }

    private readonly MvccScanResult Result(ReadOnlySpan<byte> resumeKey) =>
        new(resumeKey.ToArray(), _rows, _bytes, _examined);
}
