using System.Globalization;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Checks;

/// <summary>
/// The safety properties, checked whenever the catalog is read or written, or a replica leads or is deleted.
/// </summary>
internal sealed class CatalogChecks(SimulatedCluster cluster)
{
    private const int MaxComparedRanges = 32;

    private readonly Dictionary<Timestamp, int> _contents = [];
    private readonly Dictionary<Machine, CatalogSnapshot> _views = [];
    private readonly Dictionary<RangeId, string> _uses = [];
    private readonly Dictionary<RangeId, (Lsn Applied, RangeConfiguration Voters)> _committed = [];
    private readonly Dictionary<(RangeId Range, Epoch), Candidate> _epochs = [];
    private readonly HashSet<Guid> _late = [];

    /// <summary>The newest catalog that any node has read.</summary>
    public CatalogSnapshot Newest { get; private set; } = null!;

    /// <summary>The leaders that there were, without those of the catalog.</summary>
    public int Epochs => _epochs.Keys.Count(epoch => epoch.Range != RangeId.Meta);

    /// <summary>Changes of a range's voters that the catalog has recorded.</summary>
    public int VoterChanges { get; private set; }

    /// <summary>Those of them that have left a node.</summary>
    public int Moves { get; private set; }

    /// <summary>Readers that have become voters.</summary>
    public int Promotions { get; private set; }

    /// <summary>Checks a node's view, and returns whether no node had its version before.</summary>
    public bool IsNew(Machine node, CatalogSnapshot view)
    {
        if (_views.GetValueOrDefault(node) == view)
            return false;
        var content = ContentOf(_views[node] = view);
        if (!_contents.TryAdd(view.Version, content))
        {
            cluster.Expect(_contents[view.Version] == content, "two views of one version differ");
            return false;
        }

        foreach (var range in view.Version > Newest?.Version ? view.Ranges : [])
        {
            var before = Newest!.FindRange(range.Id);
            VoterChanges += before?.Replicas.Except(range.Replicas).Any() == true ? 1 : 0;
            Moves += before?.Nodes.Except(range.Nodes).Any() == true ? 1 : 0;
            Promotions += before?.Readers?.Intersect(range.Replicas).Count() ?? 0;
        }

        foreach (var range in view.Ranges)
            CheckUse(range);
        Newest = Newest?.Version > view.Version ? Newest : view;
        foreach (
            var name in view
                .KeyspaceRows.Where(row => row.State == KeyspaceState.Active)
                .Select(row => row.Keyspace.Name)
        )
        {
            var ranges = view.FindKeyspace(name)!.Ranges;
            cluster.Expect(
                ranges is [{ Start: [] }, ..] and [.., { End: null }]
                    && ranges.Zip(ranges.Skip(1)).All(pair => pair.First.End?.SequenceEqual(pair.Second.Start) == true),
                $"the ranges of {name} do not cover all keys once"
            );
        }

        return true;
    }

    public void OnWritten(MetaChange[] rows)
    {
        foreach (
            var row in rows.Where(row =>
                row.Row is not null && row.Key.StartsWith(MetaRows.RangePrefix, StringComparison.Ordinal)
            )
        )
            CheckUse(MetaRows.Decode<RangeDescriptor>(row.Row));
    }

    public void OnLeading(RangeLeader leader)
    {
        cluster.Expect(
            _epochs.TryAdd((leader.Range, leader.Epoch), leader.Candidate),
            $"two leaders of epoch {leader.Epoch}"
        );

        // The lease of a frozen leader goes on. The histories show whether it serves by that lease.
        if (cluster.Profile.Replication.ClocksMayFreeze)
            return;
        cluster.Expect(
            leader.IsStopped || !leader.HasLease || cluster.Serving(leader.Range) == leader,
            $"two leaders of range {leader.Range} have a lease"
        );
    }

    public bool HasBeenLed(RangeId range) => _epochs.Keys.Any(epoch => epoch.Range == range);

    public bool HasServed(RangeLeader leader) =>
        _epochs.GetValueOrDefault((leader.Range, leader.Epoch)) == leader.Candidate;

    /// <summary>Remembers the committed voters, and which late ones have records. A crash would hide both.</summary>
    public void NoteVoters(RangeId range)
    {
        foreach (var replica in cluster.Running.Select(node => node.Replicas.FindOpen(range)?.Replica))
        {
            if (replica?.AppliedLsn > _committed.GetValueOrDefault(range).Applied)
                _committed[range] = (replica.AppliedLsn, replica.Configurations.At(replica.AppliedLsn));
            if (replica?.Log.LastEpoch.Value > 0)
                _late.Remove(replica.Options.Incarnation);
        }
    }

    /// <summary>
    /// A keyspace does not wait for a node that hangs. A leader may then miss a first voter before it is created, and
    /// replace it while it is empty.
    /// </summary>
    public void OnCreating(NodeProcess node, ReplicaCreation creation) =>
        _late.UnionWith(
            from planned in creation.Replicas
            where planned.Initial.Contains(planned.Replica) && HasBeenLed(planned.Range)
            where node.Storage.FindReplica(planned.Range) is null
            select planned.Replica
        );

    /// <summary>A node deletes the directory of a replica. A voter may go only if it is damaged or came late.</summary>
    public void OnDeleting(NodeProcess node, string directory)
    {
        var range = new RangeId(long.Parse(Path.GetFileName(directory), CultureInfo.InvariantCulture));
        if (node.Storage.FindReplica(range) is not { Id: var replica } || node.Machine.Damaged.Contains(replica))
            return;
        NoteVoters(range);
        cluster.Expect(
            Newest.IsDeleted(range)
                || node.Catalog.Current?.IsDeleted(range) == true // it has just read that view
                || _late.Contains(replica)
                || node.Machine.HadMissingDirectory
                || _committed.GetValueOrDefault(range).Voters?.Contains(replica) != true,
            $"a node deletes a voter of range {range}"
        );
    }

    /// <summary>Some nodes scan the catalog, and others follow its changes.</summary>
    private static int ContentOf(CatalogSnapshot view)
    {
        var hash = new HashCode();
        Add(view.Ranges.OrderBy(range => range.Id.Value).Take(MaxComparedRanges));
        Add(view.Moves.OrderBy(move => move.Range.Value).Take(MaxComparedRanges));
        Add(view.Splits.OrderBy(split => split.Range.Value));
        Add(view.KeyspaceRows);
        Add(view.Nodes);
        Add(view.Operations);
        return hash.ToHashCode();

        void Add<T>(IEnumerable<T> rows)
        {
            foreach (var row in rows)
                hash.AddBytes(MetaRows.Encode(row));
        }
    }

    private void CheckUse(RangeDescriptor range)
    {
        var use = $"{range.Keyspace} {Convert.ToHexString(range.RingKey)}";
        cluster.Expect(_uses.TryAdd(range.Id, use) || _uses[range.Id] == use, $"id {range.Id} is used twice");
    }
}
