namespace GrainDb.Engine.Ring;

/// <summary>
/// The virtual nodes of a ring as flat arrays, sorted by position and, if two are equal, by node. Position <c>i</c>
/// owns the tokens after position <c>i − 1</c> up to and including its own. The first one also owns the tokens after
/// the last. A lookup needs no search: a table, indexed by the top bits of a token, has the first position with that
/// prefix or a higher one. It has at least as many slots as there are positions, so a lookup compares only one or two
/// of them.
/// </summary>
internal sealed class RingPositions
{
    private readonly ulong[] _positions;
    private readonly ushort[] _owners;
    private readonly int[] _firstAtPrefix;
    private readonly int _prefixShift;

    /// <summary>Takes ownership of both arrays and sorts them.</summary>
    /// <param name="positions">The positions of the virtual nodes.</param>
    /// <param name="owners">
    /// The node index of each virtual node. Nodes are numbered in the order of their names.
    /// </param>
    public RingPositions(ulong[] positions, ushort[] owners)
    {
        // The sort is not stable, so equal positions are ordered below, for the same result on every platform.
        Array.Sort(positions, owners);
        for (var start = 0; start < positions.Length; )
        {
            var end = start + 1;
            while (end < positions.Length && positions[end] == positions[start])
                end++;
            Array.Sort(owners, start, end - start);
            start = end;
        }

        _positions = positions;
        _owners = owners;
        var prefixBits = 1;
        while (1 << prefixBits < positions.Length)
            prefixBits++;
        _prefixShift = 64 - prefixBits;
        _firstAtPrefix = new int[1 << prefixBits];
        for (int prefix = 0, first = 0; prefix < _firstAtPrefix.Length; prefix++)
        {
            while (first < positions.Length && positions[first] >> _prefixShift < (ulong)prefix)
                first++;
            _firstAtPrefix[prefix] = first;
        }
    }

    /// <summary>Number of virtual nodes.</summary>
    public int Count => _positions.Length;

    /// <summary>The position with this rank.</summary>
    public ulong this[int index] => _positions[index];

    /// <summary>The index of the node that owns a position.</summary>
    public int Owner(int index) => _owners[index];

    /// <summary>The next position clockwise.</summary>
    public int Following(int index) => index + 1 == _positions.Length ? 0 : index + 1;

    /// <summary>
    /// Finds the first position at or clockwise after <paramref name="token"/>. There must be at least one position.
    /// </summary>
    public int Find(ulong token)
    {
        var positions = _positions;
        var index = _firstAtPrefix[token >> _prefixShift];
        while ((uint)index < (uint)positions.Length && positions[index] < token)
            index++;
        return index == positions.Length ? 0 : index;
    }

    /// <summary>The number of tokens that a position owns. All arcs add up to 2^64.</summary>
    public UInt128 Arc(int index)
    {
        if (index > 0)
            return _positions[index] - _positions[index - 1];
        var arc = unchecked(_positions[0] - _positions[^1]);
        return arc == 0 ? HashRing.TokenCount : arc;
    }
}
