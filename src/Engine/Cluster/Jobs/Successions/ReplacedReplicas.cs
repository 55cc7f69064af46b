using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Successions;

/// <summary>
/// Ends this node's replicas of ranges that a forced failover or a recovery has replaced: (1) it lists their lost
/// writes; (2) it takes its name out of the failover's row; (3) it deletes each replica that no successor needs any
/// more. After a crash it begins again at the first step.
/// </summary>
internal sealed class ReplacedReplicas(
    INodes nodes,
    IReplicaStore store,
    ICatalog catalog,
    SuccessorFilling filling,
    ILostWrites lost,
    ILogger<ReplacedReplicas> logger
) : IJob
{
    /// <summary>True if the replica may be deleted; false if it is damaged.</summary>
    private readonly ConcurrentDictionary<RangeId, bool> _listed = new();

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => catalog.Current is { Failovers.Count: 0 } ? TimeSpan.FromSeconds(2) : filling.Interval;

    /// <summary>
    /// Whether the old replicas may be the only complete copies: the range that took their place does not have its
    /// replicas yet.
    /// </summary>
    public static bool MustKeep(CatalogSnapshot snapshot, RangeId range) =>
        snapshot.FindSuccessor(range) is { } successor
        && snapshot.FindActive(successor.Keyspace) is not null
        && snapshot.FindMove(successor.Id) is { IsReached: false };

    /// <summary>The same, or this node's replica is the only copy that its region has of a successor's keys.</summary>
    private bool MustKeepHere(CatalogSnapshot snapshot, RangeId range) =>
        MustKeep(snapshot, range) || (store.Find(range) is { } here && snapshot.FindDependents(here.Id).Any());

    /// <summary>
    /// The ranges whose lost writes a replaced replica may have: its own, and those that were split off it and failed
    /// over with it. No replica of these may have been filled yet.
    /// </summary>
    public static IEnumerable<RangeDescriptor> FindListed(
        CatalogSnapshot snapshot,
        SuccessionRow succession,
        Guid replica,
        bool hasUnfinishedSplit
    ) =>
        snapshot
            .Successions.Where(other => other.Failover == succession.Failover)
            .Select(other => other.Range)
            .Where(range =>
                range.Id == succession.Range.Id
                || (hasUnfinishedSplit && range.Keyspace == succession.Range.Keyspace)
                || Array.Exists(range.EarlierCopies ?? [], copy => copy.Replica.Id == replica)
            );

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        if (snapshot.Failovers.Count == 0)
            yield break;
        var held = store.Ranges.Select(snapshot.FindSuccession).OfType<SuccessionRow>().ToList();
        var sources = held is [] ? [] : filling.FindDue(snapshot).Select(row => row.Holder).ToHashSet();
        foreach (var row in held.Where(row => !sources.Contains(row.Range.Id)))
        {
            if (!IsListed(row))
                yield return Step(row.Range.Id, row.Failover, stopping => ListAsync(snapshot, row, stopping));
            else if (_listed.GetValueOrDefault(row.Range.Id) && !MustKeepHere(snapshot, row.Range.Id))
                yield return Step(row.Range.Id, row.Failover, _ => DeleteAsync(snapshot, row.Range));
        }

        foreach (
            var failover in snapshot.Failovers.Where(row => row.Unlisted.Contains(nodes.Self, StringComparer.Ordinal))
        )
        {
            if (held.TrueForAll(row => row.Failover != failover.Id || IsListed(row)))
                yield return Step(failover.Id, failover.Id, stopping =>
                    catalog.UpdateAsync(now => [WithoutSelf(now.FindFailover(failover.Id))], stopping)
                );
        }
    }

    private JobStep Step(object subject, string failover, Func<CancellationToken, Task> run) =>
        new(subject, run, why => FailoverLog.StepFailed(logger, failover, why));

    private MetaChange WithoutSelf(FailoverRow row) =>
        MetaChange.Put(
            MetaRows.FailoverKey(row.Id),
            row with
            {
                Unlisted = Array.FindAll(row.Unlisted, name => name != nodes.Self),
            }
        );

    /// <summary>Whether this node has stored the lost writes of its replica since it started.</summary>
    private bool IsListed(SuccessionRow succession) => _listed.ContainsKey(succession.Range.Id);

    /// <summary>
    /// Every replica lists what it has, so the list has each write that a majority acknowledged. A damaged replica
    /// keeps its files.
    /// </summary>
    private async Task ListAsync(
        CatalogSnapshot snapshot,
        SuccessionRow succession,
        CancellationToken cancellationToken
    )
    {
        var range = succession.Range;
        await store.StopAsync(range.Id);
        if (
            store.Find(range.Id) is { IsOpened: true } entry
            && snapshot.FindSuccessor(range.Id) is not null
            && snapshot.FindActive(range.Keyspace) is { Keyspace: var keyspace }
        )
        {
            // Ends appends that began before the replica was stopped.
            await store.UnloadAsync(range.Id, cancellationToken);
            await store.OpenAsync(range.Id, entry.Id);
            if (succession.KeptUpTo is not null && store.Find(range.Id) is { IsBroken: true })
            {
                // Its damage may be why the range was recovered, so nobody will mend it.
                FailoverLog.NotListed(logger, range.Id);
                _listed[range.Id] = false;
                return;
            }

            var replica = await store.RequireAsync(range.Id, entry.Id);
            LaterWrites.ApplyWholeLog(replica);
            var failover = snapshot.FindFailover(succession.Failover);
            Timestamp KeptOf(RangeDescriptor part) => snapshot.FindSuccession(part.Id)!.KeptUpTo ?? failover.UpTo;
            var commits = LaterWrites.FindUnsettled(replica.Replica, KeptOf(range));
            await lost.AddCommitsAsync(failover, commits, cancellationToken);
            var listed = await lost.AddAsync(
                failover,
                keyspace,
                FindListed(snapshot, succession, entry.Id, replica.Replica.UnfinishedSplit is not null)
                    .SelectMany(part => LaterWrites.Find(replica.Replica, part, keyspace.Partitioning, KeptOf(part))),
                cancellationToken
            );
            if (listed > 0)
                FailoverLog.Listed(logger, range.Id, listed, range.Keyspace);
        }

        _listed[range.Id] = true;
    }

    private async Task DeleteAsync(CatalogSnapshot snapshot, RangeDescriptor range)
    {
        // The records behind a damaged one are neither in the successor nor in the list of lost writes.
        if (snapshot.FindActive(range.Keyspace) is not null)
            store.KeepAside(range.Id);
        await store.ForgetAsync(range.Id);
        _listed.TryRemove(range.Id, out _);
    }
}
