using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Ring;

/// <summary>Shows how a sample of keys is distributed over the nodes, compared with their weights.</summary>
public static class RingDistribution
{
    /// <summary>Counts the keys for each node.</summary>
    /// <inheritdoc cref="Distribution(HashRing, IEnumerable{ulong}, int)"/>
    public static RingDistributionView Distribution(this HashRing ring, IEnumerable<byte[]> sampleKeys, int n)
    {
        ArgumentNullException.ThrowIfNull(sampleKeys);
        return ring.Distribution(sampleKeys.Select(static key => HashRing.Token(key)), n);
    }

    /// <summary>Counts the tokens for each node.</summary>
    /// <returns>
    /// One entry for each node. <c>Deviation</c> compares the primaries with the expected number; it is 0 if none are
    /// expected.
    /// </returns>
    /// <exception cref="ArgumentOutOfRangeException">
    /// <paramref name="n"/>, the distinct nodes per key, is below 1.
    /// </exception>
    public static RingDistributionView Distribution(this HashRing ring, IEnumerable<ulong> sampleTokens, int n)
    {
        ArgumentNullException.ThrowIfNull(ring);
        ArgumentNullException.ThrowIfNull(sampleTokens);
        ArgumentOutOfRangeException.ThrowIfLessThan(n, 1);
        var primaries = new long[ring.Nodes.Count];
        var replicas = new long[ring.Nodes.Count];
        var holders = new int[Math.Min(n, Math.Max(1, ring.Nodes.Count))];
        var keys = 0;
        foreach (var token in sampleTokens)
        {
            keys++;
            var found = ring.GetNodes(token, holders);
            for (var i = 0; i < found; i++)
                replicas[holders[i]]++;
            if (found > 0)
                primaries[holders[0]]++;
        }

        var nodes = ring.Nodes.Select(
            (node, i) =>
            {
                var expected = keys * ring.ExpectedShare(node.Name);
                return new NodeDistributionView(
                    node.Name,
                    primaries[i],
                    replicas[i],
                    expected,
                    expected == 0 ? 0 : (primaries[i] - expected) / expected
                );
            }
        );
        return new(keys, n, [.. nodes]);
    }
}
