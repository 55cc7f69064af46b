using System.IO.Hashing;
using System.Text;

namespace GrainDb.Engine.Ring;

/// <summary>
/// The consistent-hash ring of one region. Immutable. Each node has virtual nodes in proportion to its weight. A key
/// belongs to the first distinct nodes clockwise from its token. The same nodes and weights give the same ring on every
/// machine, in any order.
/// <para>
/// The token of a key is the XxHash3-64 of its bytes. The position of a virtual node is the XxHash3-64 of the UTF-8
/// bytes of <c>"{node}#{i}"</c>, where i begins at 0. A token equal to a position belongs to it. If two positions are
/// equal, the node whose name is first in ordinal order wins. See docs/protocols/ring.md.
/// </para>
/// <para>
/// Source: Karger et al., "Consistent Hashing and Random Trees" (1997). The walk to distinct nodes is the preference
/// list of Dynamo (2007).
/// </para>
/// </summary>
public sealed class HashRing
{
    /// <summary>
    /// Virtual nodes of a node with weight 1. A node's share deviates from its weight by about 1/√n, here 2 %.
    /// </summary>
    public const int DefaultVirtualNodesPerUnit = 2048;

    /// <summary>The most nodes of a ring.</summary>
    public const int MaxNodes = 4096;

    /// <summary>The most virtual nodes of a ring. Their tables take about 60 MB.</summary>
    public const int MaxVirtualNodes = 1 << 22;

    /// <summary>The number of tokens on the whole ring.</summary>
    internal static readonly UInt128 TokenCount = UInt128.One << 64;

    private readonly RingNode[] _nodes;
    private readonly int[] _virtualNodes;
    private readonly UInt128[] _arcs;
    private readonly Dictionary<string, int> _indexes;

    /// <summary>Creates a ring with <see cref="DefaultVirtualNodesPerUnit"/>.</summary>
    /// <inheritdoc cref="HashRing(long, IEnumerable{RingNode}, int)"/>
    public HashRing(long version, IEnumerable<RingNode> nodes)
        : this(version, nodes, DefaultVirtualNodesPerUnit) { }

    /// <summary>Creates a ring, in O(v log v) for v virtual nodes.</summary>
    /// <param name="version">Grows with every change of the region's ring.</param>
    /// <param name="nodes">The nodes, in any order. May be empty.</param>
    /// <param name="virtualNodesPerUnit">Virtual nodes for weight 1. Every node gets at least one.</param>
    /// <exception cref="InvalidRingException">
    /// A name is empty or used twice, a weight is not finite and above zero, or there are too many nodes.
    /// </exception>
    public HashRing(long version, IEnumerable<RingNode> nodes, int virtualNodesPerUnit)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        ArgumentOutOfRangeException.ThrowIfLessThan(virtualNodesPerUnit, 1);
        Version = version;
        VirtualNodesPerUnit = virtualNodesPerUnit;
        _nodes = [.. nodes];
        Array.Sort(_nodes, static (left, right) => string.CompareOrdinal(left.Name, right.Name));
        Validate(_nodes);
        _indexes = new(_nodes.Length, StringComparer.Ordinal);
        foreach (var node in _nodes)
            _indexes.Add(node.Name, _indexes.Count);
        _virtualNodes = CountVirtualNodes(_nodes, virtualNodesPerUnit);
        Positions = Place(_nodes, _virtualNodes);
        _arcs = new UInt128[_nodes.Length];
        for (var i = 0; i < Positions.Count; i++)
            _arcs[Positions.Owner(i)] += Positions.Arc(i);
        TotalWeight = _nodes.Sum(static node => node.Weight);
    }

    /// <summary>Grows with every change of the region's ring.</summary>
    public long Version { get; }

    /// <summary>Virtual nodes of weight 1.</summary>
    public int VirtualNodesPerUnit { get; }

    /// <summary>The nodes in ordinal order of their names. Node indexes refer to this list.</summary>
    public IReadOnlyList<RingNode> Nodes => _nodes;

    /// <summary>Sum of all weights.</summary>
    public double TotalWeight { get; }

    internal RingPositions Positions { get; }

    /// <summary>The token of a key: XxHash3-64 of its bytes.</summary>
    public static ulong Token(ReadOnlySpan<byte> key) => XxHash3.HashToUInt64(key);

    /// <summary>The token of a text, such as a grain key: the XxHash3-64 of its UTF-8 bytes.</summary>
    public static ulong Token(string text)
    {
        const int MaxOnStack = 256;
        ArgumentNullException.ThrowIfNull(text);
        var bound = Encoding.UTF8.GetMaxByteCount(text.Length);
        Span<byte> bytes = bound <= MaxOnStack ? stackalloc byte[MaxOnStack] : new byte[bound];
        return Token(bytes[..Encoding.UTF8.GetBytes(text, bytes)]);
    }

    /// <summary>Returns the index of a node in <see cref="Nodes"/>; false if it is not on the ring.</summary>
    public bool TryGetIndex(string? name, out int index)
    {
        index = -1;
        return name is not null && _indexes.TryGetValue(name, out index);
    }

    /// <summary>The number of a node's virtual nodes.</summary>
    /// <exception cref="InvalidRingException">The node is not on the ring.</exception>
    public int VirtualNodes(string name) => _virtualNodes[IndexOf(name)];

    /// <summary>The exact fraction of all tokens whose primary is this node. All shares add up to 1.</summary>
    /// <exception cref="InvalidRingException">The node is not on the ring.</exception>
    public double Share(string name) => Fraction(_arcs[IndexOf(name)]);

    /// <summary>The fraction of all tokens that corresponds to the node's weight.</summary>
    /// <exception cref="InvalidRingException">The node is not on the ring.</exception>
    public double ExpectedShare(string name) => _nodes[IndexOf(name)].Weight / TotalWeight;

    /// <summary>
    /// Returns the first node clockwise from <paramref name="token"/>; null if the ring is empty. Does not allocate.
    /// </summary>
    public string? GetPrimary(ulong token) =>
        _nodes.Length == 0 ? null : _nodes[Positions.Owner(Positions.Find(token))].Name;

    /// <summary>Returns the first <paramref name="n"/> distinct nodes clockwise from the key's token.</summary>
    /// <inheritdoc cref="GetNodes(ulong, int)"/>
    public string[] GetNodes(ReadOnlySpan<byte> key, int n) => GetNodes(Token(key), n);

    /// <summary>
    /// Returns the first <paramref name="n"/> distinct nodes clockwise from <paramref name="token"/>.
    /// </summary>
    /// <returns>
    /// Their names, with the primary first. Fewer than <paramref name="n"/> if the ring has fewer nodes.
    /// </returns>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="n"/> is below 1.</exception>
    public string[] GetNodes(ulong token, int n)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(n, 1);
        Span<int> indexes = stackalloc int[Math.Min(n, _nodes.Length)];
        if (indexes.IsEmpty)
            return [];
        GetNodes(token, indexes);
        var names = new string[indexes.Length];
        for (var i = 0; i < names.Length; i++)
            names[i] = _nodes[indexes[i]].Name;
        return names;
    }

    /// <summary>
    /// Fills <paramref name="destination"/> with the indexes of the first distinct nodes clockwise from
    /// <paramref name="token"/>, with the primary first. Does not allocate.
    /// </summary>
    /// <returns>
    /// The number of nodes found: the length of <paramref name="destination"/>, or fewer if the ring has fewer nodes.
    /// </returns>
    /// <exception cref="ArgumentException"><paramref name="destination"/> is empty.</exception>
    public int GetNodes(ulong token, Span<int> destination)
    {
        if (destination.IsEmpty)
            throw new ArgumentException("The destination must have space for at least one node.", nameof(destination));
        return _nodes.Length == 0 ? 0 : Walk(Positions.Find(token), destination);
    }

    /// <summary>
    /// Finds the distinct nodes clockwise from a position. It ends because every node has a virtual node.
    /// </summary>
    internal int Walk(int position, Span<int> destination)
    {
        destination[0] = Positions.Owner(position);
        var wanted = Math.Min(destination.Length, _nodes.Length);
        for (var found = 1; found < wanted; )
        {
            position = Positions.Following(position);
            var node = Positions.Owner(position);
            if (!destination[..found].Contains(node))
                destination[found++] = node;
        }

        return wanted;
    }

    /// <summary>Converts a number of tokens to a fraction of all tokens.</summary>
    internal static double Fraction(UInt128 tokens) => (double)tokens / (double)TokenCount;

    private static void Validate(RingNode[] nodes)
    {
        if (nodes.Length > MaxNodes)
            throw new InvalidRingException($"A ring has at most {MaxNodes} nodes; {nodes.Length} were given.");
        for (var i = 0; i < nodes.Length; i++)
        {
            var (name, weight) = nodes[i];
            if (string.IsNullOrEmpty(name))
                throw new InvalidRingException("Every node needs a name.");
            if (i > 0 && string.Equals(name, nodes[i - 1].Name, StringComparison.Ordinal))
                throw new InvalidRingException($"Node '{name}' is named twice.");
            if (!double.IsFinite(weight) || weight <= 0)
                throw new InvalidRingException(
                    $"The weight of node '{name}' is {weight}; it must be finite and above 0."
                );
        }
    }

    private static int[] CountVirtualNodes(RingNode[] nodes, int perUnit)
    {
        var counts = new int[nodes.Length];
        var total = 0d;
        for (var i = 0; i < nodes.Length; i++)
        {
            var count = Math.Max(1, Math.Round(perUnit * nodes[i].Weight, MidpointRounding.AwayFromZero));
            total += count;
            if (total > MaxVirtualNodes)
                throw new InvalidRingException(
                    $"The weights need more than {MaxVirtualNodes} virtual nodes; use smaller weights."
                );
            counts[i] = (int)count;
        }

        return counts;
    }

    private static RingPositions Place(RingNode[] nodes, int[] virtualNodes)
    {
        const int MaxSuffix = 16; // '#' and the digits of an int
        var positions = new ulong[virtualNodes.Sum()];
        var owners = new ushort[positions.Length];
        var next = 0;
        for (var node = 0; node < nodes.Length; node++)
        {
            var name = Encoding.UTF8.GetBytes(nodes[node].Name);
            var text = new byte[name.Length + MaxSuffix];
            name.CopyTo(text, 0);
            text[name.Length] = (byte)'#';
            for (var i = 0; i < virtualNodes[node]; i++, next++)
            {
                _ = i.TryFormat(text.AsSpan(name.Length + 1), out var digits);
                positions[next] = XxHash3.HashToUInt64(text.AsSpan(0, name.Length + 1 + digits));
                owners[next] = (ushort)node;
            }
        }

        return new(positions, owners);
    }

    private int IndexOf(string name) =>
        TryGetIndex(name, out var index)
            ? index
            : throw new InvalidRingException($"There is no node '{name}' on the ring.");
}
