using System.Runtime.InteropServices;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Counts a node's commits for each pair of ranges, so that their leaders can move to one node. Thread-safe.
/// </summary>
internal sealed class JointCommits
{
    /// <summary>The most ranges whose leaders move to one node. A commit over more ranges is not counted.</summary>
    public const int MaxRanges = 8;

    /// <summary>
    /// A full table takes no new pair until it is emptied. The busiest pairs are the likeliest to come in before that.
    /// </summary>
    public const int MaxPairs = 512;

    private readonly Lock _gate = new();
    private readonly Dictionary<(RangeId Low, RangeId High), long> _counts = [];

    public void Count(CommitParticipant anchor, ReadOnlySpan<CommitParticipant> others)
    {
        if (others.Length is 0 or >= MaxRanges)
            return;
        lock (_gate)
        {
            for (var i = 0; i < others.Length; i++)
            {
                CountPair(anchor, others[i]);
                foreach (var earlier in others[..i])
                    CountPair(earlier, others[i]);
            }
        }
    }

    /// <summary>Empties the table, and returns its rates.</summary>
    /// <param name="elapsed">The time since it was last emptied.</param>
    public PairRate[] Take(TimeSpan elapsed)
    {
        lock (_gate)
        {
            PairRate[] rates =
            [
                .. _counts.Select(pair => new PairRate(pair.Key.Low, pair.Key.High, pair.Value / elapsed.TotalSeconds)),
            ];
            _counts.Clear();
            return rates;
        }
    }

    private void CountPair(CommitParticipant one, CommitParticipant other)
    {
        // Every saga would tie the system keyspaces in, and a keyspace is hashed in order to be spread.
        if (one.Keyspace.IsSystem || other.Keyspace.IsSystem)
            return;
        if (one.Keyspace.Partitioning == KeyspacePartitioning.Hash && one.Keyspace.Name == other.Keyspace.Name)
            return;
        var pair = one.Range.Value < other.Range.Value ? (one.Range, other.Range) : (other.Range, one.Range);
        try
        {
            if (_counts.Count < MaxPairs || _counts.ContainsKey(pair))
                CollectionsMarshal.GetValueRefOrAddDefault(_counts, pair, out _)++;
        }
        catch (OutOfMemoryException)
        {
            OutOfMemory.CountSwallowed(); // the transaction has committed, and its client must hear that
        }
    }
}
