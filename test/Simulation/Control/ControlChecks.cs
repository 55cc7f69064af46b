using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Failover;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Simulation.Control;

/// <summary>
/// The safety properties, checked whenever the catalog is read or written, or a replica leads or is deleted.
/// </summary>
internal sealed class ControlChecks(ControlCluster cluster) : ILostWrites
{
    private readonly HashSet<Timestamp> _versions = [];
    private readonly Dictionary<RangeId, string> _uses = [];
    private readonly Dictionary<RangeId, (Lsn Applied, RangeConfiguration Voters)> _committed = [];
    private readonly HashSet<(RangeId, Epoch)> _epochs = [];

    /// <summary>The newest catalog that any node has read.</summary>
    public CatalogSnapshot Newest { get; private set; } = null!;

    /// <summary>The keys that nodes have listed as lost.</summary>
    public HashSet<string> Listed { get; } = [];

    public void OnRead(CatalogSnapshot view)
    {
        if (!_versions.Add(view.Version))
            return;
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

    public void OnLeading(RangeLeader leader) =>
        cluster.Expect(_epochs.Add((leader.Range, leader.Epoch)), $"two leaders of epoch {leader.Epoch}");

    /// <summary>Remembers the committed voters, which a crash of the leader would hide.</summary>
    public void NoteVoters(RangeId range)
    {
        foreach (var replica in cluster.Running.Select(node => node.Replicas.FindOpen(range)?.Replica))
        {
            if (replica?.AppliedLsn > _committed.GetValueOrDefault(range).Applied)
                _committed[range] = (replica.AppliedLsn, replica.Configurations.At(replica.AppliedLsn));
        }
    }

    public void OnDeleting(RangeId range, Guid replica)
    {
        NoteVoters(range);
        cluster.Expect(
            Newest.IsDeleted(range) || _committed.GetValueOrDefault(range).Voters?.Contains(replica) != true,
            $"a node deletes a voter of range {range}"
        );
    }

    public Task<long> AddAsync(
        FailoverRow failover,
        KeyspaceDescriptor keyspace,
        IEnumerable<LaterWrite> writes,
        CancellationToken cancellationToken
    ) => Task.FromResult(writes.LongCount(lost => Listed.Add(Encoding.UTF8.GetString(lost.Write.Key.Span))));

    public Task AddCommitsAsync(FailoverRow failover, Resolution[] commits, CancellationToken cancellationToken) =>
        Task.CompletedTask;

    private void CheckUse(RangeDescriptor range)
    {
        var use = $"{range.Keyspace} {Convert.ToHexString(range.Start)}";
        cluster.Expect(_uses.TryAdd(range.Id, use) || _uses[range.Id] == use, $"id {range.Id} is used twice");
    }
}
