namespace GrainDb.Membership.Files;

/// <summary>
/// Where the other nodes of all regions are. Nodes pass these addresses on with their heartbeats, and need no
/// leader for that. So they find each other after all have moved, if each is told of one. The entry with the higher
/// stamp wins, and only the node itself changes its entry.
/// </summary>
internal sealed class AddressBook
{
    /// <summary>
    /// Above it the entries with the oldest timestamps are dropped. A node that is dropped by mistake adds itself
    /// again.
    /// </summary>
    public const int MaxEntries = 4096;

    private readonly Lock _gate = new();
    private readonly string _node;
    private readonly string _address;
    private readonly string? _region;
    private readonly string? _bound;
    private volatile NodeAddress[] _entries;
    private Dictionary<string, long> _removedAt = [];

    /// <param name="own">This node. Its stamp is raised if the book needs that.</param>
    /// <param name="known">What it knew when it last ran.</param>
    public AddressBook(NodeAddress own, IEnumerable<NodeAddress> known)
    {
        (_node, _address, _region, _bound, _entries) = (own.Node, own.Address, own.Region, own.Bound, []);
        Merge(known.Any(entry => entry.Node == own.Node) ? known : known.Append(own));
    }

    /// <summary>By name. The array is replaced when an entry changes.</summary>
    public NodeAddress[] Entries => _entries;

    /// <summary>Differs between two books with different entries, so that equal ones need not be sent.</summary>
    public long Digest => _entries.Aggregate(0L, (digest, entry) => unchecked((digest * 1_000_003) + entry.Stamp));

    /// <summary>The nodes of this node's group.</summary>
    public IEnumerable<NodeAddress> InRegion => _entries.Where(entry => !IsRemote(entry.Region));

    /// <summary>Whether a node that names this region belongs to another group.</summary>
    public bool IsRemote(string? region) => region is not null && _region is not null && region != _region;

    public string? Find(string node) => Array.Find(_entries, entry => entry.Node == node)?.Address;

    /// <summary>The entries with this <c>HOST:PORT</c>; none unless one of them has a bound address.</summary>
    public List<NodeAddress> BoundAt(string address)
    {
        var found = _entries.Where(entry => entry.Address.Equals(address, StringComparison.OrdinalIgnoreCase)).ToList();
        return found.Exists(entry => entry.Bound is not null) ? found : [];
    }

    /// <summary>
    /// Drops the entries of removed nodes, now and when others pass them on. A later node of such a name has a later
    /// stamp.
    /// </summary>
    /// <param name="shutOut">All removed nodes that the ports refuse, without this one.</param>
    public void Forget(IEnumerable<Removal> shutOut)
    {
        lock (_gate)
            _removedAt = shutOut
                .Where(removal => !removal.IsNameReused)
                .GroupBy(
                    removal => removal.Node,
                    removal => removal.NotedAt.ToUnixTimeMilliseconds(),
                    StringComparer.Ordinal
                )
                .ToDictionary(times => times.Key, times => times.Max(), StringComparer.Ordinal);
        Merge([]);
    }

    public void Merge(IEnumerable<NodeAddress> heard)
    {
        lock (_gate)
        {
            NodeAddress[] merged =
            [
                .. _entries
                    .Concat(heard)
                    .GroupBy(entry => entry.Node, StringComparer.Ordinal)
                    .Select(Newest)
                    .Where(entry => entry.Stamp > RemovedAt(entry.Node))
                    .OrderByDescending(entry => (entry.Node == _node, entry.Stamp))
                    .Take(MaxEntries)
                    .OrderBy(entry => entry.Node, StringComparer.Ordinal),
            ];
            if (!merged.SequenceEqual(_entries))
                _entries = merged;
        }
    }

    private NodeAddress Newest(IEnumerable<NodeAddress> ofOneNode)
    {
        var newest = ofOneNode
            .OrderBy(entry => entry.Stamp)
            .ThenBy(entry => entry.Address, StringComparer.Ordinal)
            .ThenBy(entry => entry.Region, StringComparer.Ordinal)
            .ThenBy(entry => entry.Bound, StringComparer.Ordinal) // an entry wins against its copy without it
            .Last();
        var isOutdated =
            (newest.Address, newest.Region, newest.Bound) != (_address, _region, _bound)
            || newest.Stamp <= RemovedAt(_node);
        return newest.Node == _node && isOutdated
            ? new NodeAddress(_node, _address, Math.Max(newest.Stamp, RemovedAt(_node)) + 1, _region, _bound)
            : newest;
    }

    private long RemovedAt(string node) => _removedAt.GetValueOrDefault(node, long.MinValue);
}
