using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;

namespace GrainDb.Engine.Jobs.Successions;

/// <summary>Tells the node that prepares a forced failover what this node's replicas have. The calls block.</summary>
internal sealed class FailoverSurveys(INodes nodes, IReplicaStore store, ILeaderHost host, ICatalog catalog)
{
    /// <summary>Lost writes that a preview names.</summary>
    public const int MaxNamed = 100;

    /// <summary>Torn transactions that a preview names.</summary>
    public const int MaxTorn = 1000;

    /// <summary>The most parts of transactions in one answer.</summary>
    public const int MaxParts = 200_000;

    /// <summary>By then the switch is in this node's view, or it has failed.</summary>
    private static readonly TimeSpan FreezeFor = TimeSpan.FromSeconds(15);

    public async Task<ReaderSnapshots[]> SurveyReadersAsync(ReaderSurvey survey)
    {
        var found = new List<ReaderSnapshots>();
        var parts = (survey.Parts ?? [])
            .SelectMany(part => part.EarlierCopies ?? [], (part, copy) => (copy.Replica.Id, Part: part))
            .ToLookup(pair => pair.Id, pair => pair.Part);
        foreach (var range in survey.Ranges)
        {
            if (survey.Freezes)
                store.Freeze(range, FreezeFor);
            var isImported =
                catalog.Find(range) is { } known
                && catalog.Current?.FindKeyspace(known.Keyspace) is { Keyspace.RestoredTo.IsZero: false };
            if (
                await LoadAsync(range) is not { } reader
                || RangeCut.Survey(reader, nodes.Self, isImported) is not { } own
            )
                continue;
            found.Add(own);
            found.AddRange(
                parts[reader.Id]
                    .Select(part => RangeCut.SurveyPart(reader, nodes.Self, isImported, part))
                    .OfType<ReaderSnapshots>()
            );
        }

        return [.. found];
    }

    /// <summary>
    /// Walks over all versions of the ranges that have changed since the timestamp.
    /// </summary>
    public async Task<KnownLoss> SurveyLossAsync(LossSurvey survey)
    {
        var snapshot = catalog.Current ?? await catalog.RefreshAsync(CancellationToken.None);
        var (counts, first, parts) = (
            new long[survey.Readers.Length],
            new List<LostKey>(),
            new HashSet<TransactionPart>()
        );
        var bytes = 0L;
        foreach (var (index, range) in survey.Readers.Index())
        {
            if (
                await LoadAsync(survey.Holders?[index] ?? range.Id) is not { } reader
                || snapshot.FindKeyspace(range.Keyspace) is not { } map
            )
                throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"node {nodes.Self} has just lost its reader of range {range.Id}; try again"
                    )
                );
            bytes += reader.Replica.MeasureCopy(range.Start, range.End);
            var isKnownDamaged = reader.Replica.HasDamagedRun;
            try
            {
                foreach (
                    var (write, prepared) in LaterWrites.Find(
                        reader.Replica,
                        range,
                        map.Keyspace.Partitioning,
                        survey.After
                    )
                )
                {
                    counts[index]++;
                    if (first.Count < MaxNamed)
                        first.Add(new LostKey(range.Keyspace, write.Key.ToArray(), write.Version));
                    if (!write.Transaction.IsNone && parts.Count < MaxParts)
                        parts.Add(
                            new TransactionPart(
                                write.Transaction,
                                range.Keyspace,
                                IsLost: true,
                                IsAnchor: prepared.IsZero
                            )
                        );
                }
            }
            catch (WalCorruptionException damage) when (isKnownDamaged && damage.Gap is not null)
            {
                // The preview warns of this reader. Of damage that is new, only the next preview can.
            }
        }

        var replaced = survey.Replaced.ToHashSet();
        var kept = host
            .OpenRanges.Select(host.FindLeader)
            .OfType<RangeLeader>()
            .Where(leader => leader.Range != RangeId.Meta && !replaced.Contains(leader.Range))
            .SelectMany(leader =>
                LaterWrites.FindKeptParts(leader.Replica, leader.Descriptor, survey, other =>
                    snapshot.FindRange(other)?.Keyspace ?? leader.Descriptor.Keyspace
                )
            );
        return new KnownLoss(counts, [.. first], [.. parts.Union(kept).Take(MaxParts)])
        {
            NoRoom = bytes == 0 ? null : store.CheckRoom(bytes),
        };
    }

    /// <summary>
    /// Returns a replica with all that it knows to be committed in memory; null if the node has none, or a damaged one.
    /// </summary>
    private async Task<ReplicaAcceptor?> LoadAsync(RangeId range)
    {
        if (
            store.Find(range) is not { IsOpened: true } entry
            || (await store.OpenAsync(range, entry.Id)).Acceptor is not { } replica
        )
            return null;
        try
        {
            replica.Load();

            // The failover would cut at what it has applied, and lose writes that its log has.
            return replica.IsPaused
                ? throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"node {nodes.Self} has no memory to apply the log of range {range}; restart it with more"
                    )
                )
                : replica;
        }
        catch (Exception exception)
            when (exception is WalBrokenException or WalCorruptionException or InvalidDataException)
        {
            return null;
        }
    }
}
