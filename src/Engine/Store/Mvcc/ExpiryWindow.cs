namespace GrainDb.Engine.Mvcc;

/// <summary>
/// The next expiries after a place in the order of a feed. So the expiries of a short time are found without a walk
/// over the tree. Beyond a limit the latest are dropped, and the window ends there. An entry stays if its version is
/// replaced, so the tree must confirm it.
/// </summary>
/// <remarks>
/// An index of all expiries would save the walks, but could need more memory than the keys themselves.
/// </remarks>
/// <param name="start">The window has what comes after this.</param>
/// <param name="maxEntries">The most entries.</param>
internal sealed class ExpiryWindow(ExpiryWindow.Place start, int maxEntries)
{
    /// <summary>About the memory of an entry without its key.</summary>
    private const int EntryBytes = 96;

    private static readonly Comparer<Place> Order = Comparer<Place>.Create(
        static (left, right) => left.CompareTo(right.At, right.Key.Span)
    );

    private readonly SortedSet<Place> _entries = new(Order);
    private long _keyBytes;

    /// <summary>The place of an expiry: by timestamp, then by key. An empty key is before all others.</summary>
    internal readonly record struct Place(ulong At, ReadOnlyMemory<byte> Key)
    {
        public int CompareTo(ulong at, ReadOnlySpan<byte> key) =>
            At != at ? At.CompareTo(at) : Key.Span.SequenceCompareTo(key);
    }

    public Place Start { get; } = start;

    /// <summary>The first expiry that was dropped; null if none was.</summary>
    public Place? End { get; private set; }

    /// <summary>Where the walk that fills the window continues; null when it is filled.</summary>
    public ChangeCursor? Unfilled { get; set; } = ChangeCursor.AtStart([]);

    public long AllocatedBytes => _keyBytes + ((long)_entries.Count * EntryBytes);

    /// <summary>Whether the window is filled, and does not begin after a place.</summary>
    public bool Serves(Place place) => Unfilled is null && Order.Compare(Start, place) <= 0;

    /// <summary>Whether no expiry at or below a timestamp was dropped.</summary>
    public bool Reaches(ulong at) => End is not { } end || end.At > at;

    public void Add(ulong at, ReadOnlySpan<byte> key)
    {
        if (Start.CompareTo(at, key) >= 0 || End?.CompareTo(at, key) <= 0 || !_entries.Add(new(at, key.ToArray())))
            return;
        _keyBytes += key.Length;
        while (_entries.Count > maxEntries || _keyBytes > RecentVersions.MaxKeyBytes)
        {
            var last = _entries.Max;
            _entries.Remove(last);
            _keyBytes -= last.Key.Length;
            End = last;
        }
    }

    /// <summary>Returns the entries from a place on, up to a timestamp, in order.</summary>
    public IEnumerable<Place> Between(Place from, ulong upTo) =>
        from.At > upTo ? [] : _entries.GetViewBetween(from, new(upTo + 1, default));
}
