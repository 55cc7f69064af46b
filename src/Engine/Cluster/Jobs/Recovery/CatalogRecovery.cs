using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Jobs.Recovery;

/// <summary>
/// Makes a new catalog from one stopped replica of a catalog without a majority. Its only voter has a new id, so the
/// old voters cannot reach it. Its range has a higher generation, by which nodes tell it from the old one.
/// </summary>
internal sealed class CatalogRecovery
{
    /// <summary>The new log begins so many records and epochs later, above all that the lost voters may have.</summary>
    private const ulong Leap = 1_000_000;

    private readonly RangeReplica _whole;
    private readonly string _self;
    private readonly IReadOnlyList<string> _lost;

    public CatalogRecovery(RangeReplica old, string self, IReadOnlyList<string> lost)
    {
        (_whole, _self, _lost) = (old.ReadWholeLog(), self, lost);
        Snapshot = CatalogSnapshot.FromRows(
            VersionPages
                .ReadNewest(_whole, CatalogRange.Formed([]))
                .Select(row => new ScanItem(
                    row.Key,
                    row.Version.Timestamp,
                    "",
                    StoredValue.Read(row.Version.Value).Value
                ))
        );
    }

    /// <summary>The catalog by the whole log.</summary>
    public CatalogSnapshot Snapshot { get; }

    public (Epoch Epoch, Lsn Lsn, Timestamp Time) LastRecord =>
        (_whole.Log.LastEpoch, _whole.Log.LastLsn, _whole.Log.LastTimestamp);

    public string Plan =>
        RecoveryPlan.DigestOf([$"{_whole.Options.Incarnation} {LastRecord}", .. _lost.Order(StringComparer.Ordinal)]);

    private RangeDescriptor Old => Snapshot.FindRange(RangeId.Meta)!;

    /// <summary>An only replica that has lost its last records has nobody who could return its vote.</summary>
    private bool HasVote => _whole.Promise.ReplicaState != (byte)ReplicaState.Recovering;

    /// <summary>Why the catalog cannot be recovered like this; null if it can.</summary>
    public string? Refusal =>
        Old.Nodes.SequenceEqual([_self]) && HasVote && Snapshot.Members.All(node => !_lost.Contains(node.Name))
            ? $"node {_self} is already the only voter of the catalog; start it"
        : _lost.Contains(_self) ? $"node {_self} remains, so it cannot be lost"
        : _lost.FirstOrDefault(node => Snapshot.FindNode(node) is null) is { } unknown
            ? $"there is no node '{unknown}'; this catalog has "
                + string.Join(", ", Snapshot.Members.Select(node => node.Name))
        : null;

    /// <param name="stored">The ranges of which the node has replicas.</param>
    public IEnumerable<string> FindWarnings(IEnumerable<RangeId> stored)
    {
        var left = Old.Nodes.Except(_lost).ToList();
        if (!HasVote)
            yield return "This replica has lost its vote, because records that it had acknowledged may be missing.";
        if (left.Count * 2 > Old.Replicas.Length && (HasVote || !Old.Nodes.SequenceEqual([_self])))
            yield return "Most voters of the catalog are not lost. Unless their files are damaged, start them instead.";
        if (left.Except([_self]).ToList() is [_, ..] others)
            yield return $"Compare the previews on {string.Join(", ", others)}. "
                + "Confirm only the one with the highest epoch, then the highest LSN.";
        yield return "Later changes of the catalog are lost. API keys that were revoked since are valid again.";
        if (stored.Where(range => range.Value >= Snapshot.Catalog.NextRangeId).ToList() is [_, ..] unknown)
            yield return $"This catalog is older than the ranges {string.Join(", ", unknown)}. "
                + "Their keys will be missing, and their files stay.";
        if (_lost.Count > 0)
            yield return "The lost nodes are removed. Never start them with their old data: "
                + "among themselves they could serve it.";
    }

    /// <summary>Fills an unfilled replica with the new catalog, durably. Call it once.</summary>
    /// <param name="fresh">The new voter.</param>
    /// <param name="knownGeneration">The highest generation of which the node has heard.</param>
    /// <returns>The catalog's range and version.</returns>
    public (RangeDescriptor Range, Timestamp Version) Fill(ReplicaAcceptor fresh, long knownGeneration)
    {
        // The time makes it unique, so the later one wins if an operator confirms on two nodes.
        var version = _whole.Clock.Now();
        var range = CatalogRange.Formed([new(_self, fresh.Id)]) with
        {
            Generation = Math.Max(
                Math.Max(Old.Generation, knownGeneration) + 1,
                version.ToTime().ToUnixTimeMilliseconds()
            ),
        };

        foreach (var write in Rows(range).Select(row => row.ToWrite()))
        {
            var stored = new byte[StoredValue.LengthOf(write)];
            StoredValue.Write(write, stored);
            _whole.Store.Table.Apply(write.Key.Span, version, false, Timestamp.Zero, stored);
        }

        var (lsn, epoch) = (new Lsn(LastRecord.Lsn.Value + Leap), new Epoch(_whole.Promise.PromisedEpoch.Value + Leap));
        var isFilled = fresh.TryFill(lsn, epoch, version, new(range.Replicas, []), asRuns: false, (into, _) =>
        {
            new RangeCut(range, lsn, Timestamp.Max, version).Copy(_whole, into, CancellationToken.None);
            return true;
        });
        return isFilled ? (range, version) : throw new IOException("the new replica of the catalog is in use");
    }

    private IEnumerable<MetaChange> Rows(RangeDescriptor range)
    {
        var catalog = Snapshot.Catalog;
        yield return MetaChange.Put(
            MetaRows.CatalogKey,
            catalog with
            {
                NextRangeId = catalog.NextRangeId + CatalogRow.SkippedIds,
                SkippedFrom = [.. catalog.SkippedFrom ?? [], catalog.NextRangeId],
                RingVersion = catalog.RingVersion + 1,
            }
        );
        yield return MetaChange.Put(MetaRows.RangeKey(range.Id), range);

        // No old replica may become a voter again.
        var leaving = Old
            .AllReplicas.Union(Snapshot.FindMove(range.Id)?.Leaving ?? [])
            .Where(replica => replica.Node != _self);
        yield return MetaChange.Put(
            MetaRows.MoveKey(range.Id),
            new MoveRow(range.Id, Operation: "", [_self]) { IsReached = true, Leaving = [.. leaving] }
        );

        foreach (var sweep in SweepRow.ForAllKeyspaces(Snapshot, range.Replicas[0].Id.ToString("N")))
            yield return sweep;

        // Without a basis the balancer plans again, also if new nodes take the old names at once.
        yield return MetaChange.Put(MetaRows.BalancerKey, new BalancerRow("", Snapshot.Balancer?.IsOff ?? false));
        foreach (var node in Snapshot.Nodes.Where(node => _lost.Contains(node.Name)))
            yield return MetaChange.Put(MetaRows.NodeKey(node.Name), node with { State = NodeState.Removed });
    }
}
