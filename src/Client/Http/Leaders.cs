using System.Buffers.Text;
using System.Collections.Concurrent;
using System.IO.Hashing;

namespace GrainDb.Client.Http;

/// <summary>
/// Knows which endpoint leads a key. The bounds of ranges and the names of nodes come from the endpoints, in the
/// background; answers correct the leaders. All of it is only a guess, because any node passes a request on.
/// </summary>
internal sealed class Leaders(Endpoints endpoints, LayoutReader reader, TimeProvider time)
{
    /// <summary>A keyspace's layout is read after so many calls that it could not place.</summary>
    public const int MissesBeforeRead = 32;

    public static readonly TimeSpan ShortestInterval = TimeSpan.FromSeconds(5);

    /// <summary>With more keyspaces the client learns all anew, because most may be gone.</summary>
    private const int MaxKeyspaces = 4096;

    /// <summary>Answers to transactions name no leader, so a layout that is in use is also read regularly.</summary>
    private static readonly TimeSpan LongestInterval = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, Layout> _layouts = new(StringComparer.Ordinal);

    /// <summary>The last read of a layout, for tests.</summary>
    public Task Reading { get; private set; } = Task.CompletedTask;

    /// <summary>Returns the range of a key; null if it is not known yet.</summary>
    /// <param name="key">The key.</param>
    /// <param name="needsRegions">
    /// Whether the first read must not wait for more calls, because a dead endpoint cannot tell its region.
    /// </param>
    /// <param name="role">For a scan, the result is the range in which it begins.</param>
    public KnownRange? Find(QualifiedKey key, bool needsRegions = false, KeyRole role = KeyRole.Single)
    {
        var layout = LayoutOf(key.Keyspace);
        var range = layout.Find(key.Key.Bytes.Span, role);
        // A read also shows whether an endpoint that failed is back, and which node answers at a new one.
        var isMiss =
            range is not { IsDoubtful: false }
            || !ReferenceEquals(layout.ReadFrom, endpoints.All)
            || time.GetElapsedTime(layout.ReadAt) > LongestInterval;
        if (isMiss && layout.CountMiss(time, needsRegions))
            BeginRead(key.Keyspace, layout);
        return range;
    }

    /// <summary>
    /// Reads a layout again if it is old, or has another number of ranges. The calls of a bulk write are too few to
    /// count as misses, and too large to be passed on by a node that does not lead.
    /// </summary>
    public void Refresh(string keyspace, int ranges)
    {
        var layout = LayoutOf(keyspace);
        if (layout.TryBeginRefresh(time, ranges))
            BeginRead(keyspace, layout);
    }

    private Layout LayoutOf(string keyspace)
    {
        if (_layouts.TryGetValue(keyspace, out var layout))
            return layout;
        if (_layouts.Count >= MaxKeyspaces)
            _layouts.Clear();
        return _layouts.GetOrAdd(keyspace, new Layout());
    }

    private void BeginRead(string keyspace, Layout layout)
    {
        var all = layout.ReadFrom = endpoints.All;
        using (ExecutionContext.SuppressFlow()) // it is no part of the caller's trace
            Reading = Task.Run(() => Task.WhenAll(all.Select(each => ReadAsync(each, keyspace, layout))));
    }

    private async Task ReadAsync(Endpoints.Endpoint endpoint, string keyspace, Layout layout)
    {
        if (await reader.ReadAsync(endpoint, keyspace) is not { Ranges: { } ranges } read)
            return;
        try
        {
            lock (_layouts)
            {
                var known = layout.Ranges.ToLookup(range => range.Id, range => range.Leader);
                layout.IsHashed = read.Hashed;
                layout.Ranges =
                [
                    .. ranges.Select(range => new KnownRange(
                        range.Id,
                        Base64Url.DecodeFromChars(range.Start64),
                        range.Leads ? endpoint : known[range.Id].FirstOrDefault(),
                        endpoints
                    )),
                ];
            }
        }
        catch (FormatException)
        {
            // Something other than a node has answered.
        }
    }

    private sealed class Layout
    {
        private readonly Lock _lock = new();
        private long _misses;
        private bool _wasRead;

        public long ReadAt { get; private set; }

        /// <summary>The endpoints that the last read asked.</summary>
        public IReadOnlyList<Endpoints.Endpoint>? ReadFrom { get; set; }

        public bool IsHashed { get; set; }

        public KnownRange[] Ranges { get; set; } = [];

        /// <returns>Whether to read the layout now.</returns>
        public bool CountMiss(TimeProvider time, bool needsRegions)
        {
            lock (_lock)
            {
                var isDue = ++_misses >= MissesBeforeRead || (needsRegions && !_wasRead);
                if (!isDue || (_wasRead && time.GetElapsedTime(ReadAt) < ShortestInterval))
                    return false;
                (_misses, _wasRead, ReadAt) = (0, true, time.GetTimestamp());
                return true;
            }
        }

        /// <returns>Whether to read the layout now.</returns>
        public bool TryBeginRefresh(TimeProvider time, int ranges)
        {
            lock (_lock)
            {
                if (_wasRead && ranges == Ranges.Length && time.GetElapsedTime(ReadAt) < ShortestInterval)
                    return false;
                (_misses, _wasRead, ReadAt) = (0, true, time.GetTimestamp());
                return true;
            }
        }

        public KnownRange? Find(scoped ReadOnlySpan<byte> key, KeyRole role)
        {
            var ranges = Ranges;
            // A scan of a hashed keyspace goes through all ranges in their order, whatever its bounds are.
            if (role == KeyRole.ScanStart && IsHashed)
                return ranges.FirstOrDefault();
            if (role == KeyRole.ScanEnd && (IsHashed || key.IsEmpty))
                return ranges.LastOrDefault();
            Span<byte> hash = stackalloc byte[sizeof(ulong)];
            var position = IsHashed ? hash[..XxHash3.Hash(key, hash)] : key;
            var (low, high) = (-1, ranges.Length - 1);
            while (low < high)
            {
                var middle = (low + high + 1) / 2;
                var order = position.SequenceCompareTo(ranges[middle].Start);
                (low, high) = order > 0 || (order == 0 && role != KeyRole.ScanEnd) ? (middle, high) : (low, middle - 1);
            }
            return low < 0 ? null : ranges[low];
        }
    }
}
