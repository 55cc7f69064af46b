using GrainDb.Engine.Records;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Catalog;

/// <summary>A keyspace with its ranges in key order.</summary>
internal sealed class KeyspaceMap : IKeyspaceRoutes
{
    private readonly RangeDescriptor[] _ranges;
    private readonly byte[][] _cuts;

    public KeyspaceMap(KeyspaceRow row, IEnumerable<RangeDescriptor> ranges)
    {
        Keyspace = row.Keyspace;
        State = row.State;
        DeletedAt = row.DeletedAt;
        _cuts = RuleCuts.Of(Keyspace.Regions);
        _ranges = [.. ranges];
        Array.Sort(_ranges, (left, right) => left.Start.AsSpan().SequenceCompareTo(right.Start));
    }

    public KeyspaceDescriptor Keyspace { get; }

    /// <summary>Clients see it only when it is active.</summary>
    public KeyspaceState State { get; }

    /// <inheritdoc cref="KeyspaceRow.DeletedAt"/>
    public Timestamp DeletedAt { get; }

    public bool AwaitsBackup => !DeletedAt.IsZero;

    /// <summary>The forced failovers that replaced ranges of it, oldest first.</summary>
    public IReadOnlyList<FailoverRow> Failovers { get; init; } = [];

    /// <summary>When damaged keys of it were last given up (<see cref="GiveUpRow"/>); zero if none were.</summary>
    public Timestamp GivenUpAt { get; init; }

    /// <summary>
    /// Identifies its history among all that keyspaces of its name have had. Its first range works as an id: range ids
    /// are never used again, and a split leaves the lower part its id. A forced failover takes writes back, whichever
    /// ranges it replaces, so its timestamp is the id from then on. All keyspaces of one failover share that id.
    /// Giving up damaged keys changes the id in the same way.
    /// </summary>
    public long HistoryId =>
        Math.Max(
            (long)GivenUpAt.Value,
            Failovers is [.., var last] ? (long)last.SwitchedAt.Value : _ranges[0].Id.Value
        );

    /// <summary>Whether it is being deleted.</summary>
    public bool IsGoing => State is KeyspaceState.Deleting or KeyspaceState.Closed;

    /// <summary>
    /// Whether its ranges may be led: also while it is being deleted, until they are closed, which takes a leader.
    /// </summary>
    public bool MayBeLed => State is KeyspaceState.Active or KeyspaceState.Restoring or KeyspaceState.Deleting;

    public IReadOnlyList<RangeDescriptor> Ranges => _ranges;

    public IReadOnlyList<CatalogIndex> Indexes =>
        field ??= [.. (Keyspace.Indexes ?? []).Select(index => new CatalogIndex(Keyspace, index))];

    /// <summary>The split keys that are no bounds yet, ascending, by the ranges in which they lie.</summary>
    public ILookup<RangeId, byte[]> MissingBounds =>
        field ??= Keyspace
            .SplitKeys.Where(key => !Find(key).Start.AsSpan().SequenceEqual(key))
            .ToLookup(key => Find(key).Id);

    public ReadOnlyMemory<byte> RoutingKeyOf(ReadOnlyMemory<byte> key) => RoutingKey.Of(Keyspace.Partitioning, key);

    /// <summary>
    /// The keys at which a range is still to be split, because its rules are new. Empty if it lies under one rule.
    /// </summary>
    public byte[][] CutsInside(RangeDescriptor range) => RuleCuts.Inside(_cuts, range.Start, range.End);

    /// <summary>The range whose interval holds the routing key.</summary>
    public RangeDescriptor Find(ReadOnlySpan<byte> routingKey) => _ranges[IndexOf(routingKey)];

    /// <summary>Index in <see cref="Ranges"/> of the range whose interval holds the routing key.</summary>
    public int IndexOf(ReadOnlySpan<byte> routingKey)
    {
        var low = 0;
        var high = _ranges.Length - 1;
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (routingKey.SequenceCompareTo(_ranges[middle].Start) >= 0)
                low = middle;
            else
                high = middle - 1;
        }

        return low;
    }

    /// <summary>
    /// Index of the range that holds the largest routing key below <paramref name="end"/>; the last range when it is
    /// null.
    /// </summary>
    public int LastIndexBelow(byte[]? end)
    {
        if (end is null)
            return _ranges.Length - 1;
        var index = IndexOf(end);
        return index > 0 && _ranges[index].Start.AsSpan().SequenceEqual(end) ? index - 1 : index;
    }
}
