namespace GrainDb.Silo.Membership.Files;

/// <summary>
/// Where the other nodes are. Nodes pass these addresses on whenever they greet each other, and need no leader for that. So they find each other after all
/// have moved, if each is told of one. The entry with the higher stamp wins, and a node alone makes its own entry.
/// </summary>
internal sealed class AddressBook
{
    /// <summary>Above it the entries with the oldest stamps are dropped. A node that is dropped by mistake adds itself again.</summary>
    public const int MaxEntries = 4096;

    private readonly Lock _gate = new();
    private readonly string _node;
    private readonly string _address;
    private volatile NodeAddress[] _entries;

    /// <param name="own">This node. Its stamp is raised if the book needs that.</param>
    /// <param name="known">What it knew when it last ran.</param>
    public AddressBook(NodeAddress own, IEnumerable<NodeAddress> known)
    {
        (_node, _address, _entries) = (own.Node, own.Address, []);
        Merge(known.Any(entry => entry.Node == own.Node) ? known : known.Append(own));
    }

    /// <summary>By name. The array is replaced when an entry changes.</summary>
    public NodeAddress[] Entries => _entries;

    /// <summary>Differs between two books with different entries, so that equal ones need not be sent.</summary>
    public long Digest => _entries.Aggregate(0L, (digest, entry) => unchecked((digest * 1_000_003) + entry.Stamp));

    public string? Find(string node) => Array.Find(_entries, entry => entry.Node == node)?.Address;

    public void Merge(IEnumerable<NodeAddress> heard)
    {
        lock (_gate)
        {
            NodeAddress[] merged =
            [
                .. _entries.Concat(heard).GroupBy(entry => entry.Node, StringComparer.Ordinal).Select(Newest)
                    .OrderByDescending(entry => (entry.Node == _node, entry.Stamp)).Take(MaxEntries).OrderBy(entry => entry.Node, StringComparer.Ordinal),
            ];
            if (!merged.SequenceEqual(_entries))
                _entries = merged;
        }
    }

    private NodeAddress Newest(IEnumerable<NodeAddress> ofOneNode)
    {
        var newest = ofOneNode.OrderBy(entry => entry.Stamp).ThenBy(entry => entry.Address, StringComparer.Ordinal).Last();
        return newest.Node == _node && newest.Address != _address ? new NodeAddress(_node, _address, newest.Stamp + 1) : newest;
    }
}
