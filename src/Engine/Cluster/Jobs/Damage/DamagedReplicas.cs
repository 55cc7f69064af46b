using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Damage;

/// <summary>Mends this node's strong replicas, and answers what other nodes ask about their damage.</summary>
internal sealed class DamagedReplicas(
    INodes nodes,
    IReplicaStore store,
    ILeaderHost host,
    ICatalog catalog,
    Elections elections,
    TimeProvider time,
    ILogger<DamagedReplicas> logger
) : IJob
{
    /// <summary>Each attempt reads the damaged files, and a gap may wait for an operator for days.</summary>
    private static readonly Backoff Pauses = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));

    private readonly ConcurrentDictionary<RangeId, Attempt> _failed = new();

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromMilliseconds(500);

    /// <summary>The succession of a source or successor, if that may still wait for its first voter.</summary>
    public static SuccessionRow? FindUnfilled(CatalogSnapshot snapshot, RangeId range) =>
        snapshot.Successions.FirstOrDefault(row =>
            (row.Holder == range || row.Successor == range)
            && !row.IsEmpty
            && snapshot.FindRange(row.Successor)?.On(row.Source.Node)?.Id == row.First
        );

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        var damaged = host
            .OpenRanges.Select(range => host.FindOpen(range)?.Replica)
            .OfType<RangeReplica>()
            .Where(replica => (replica.HasDamagedRun || replica.IsGivingUp) && replica.BrokenReason is null)
            .ToList();
        foreach (var (range, _) in _failed.Where(each => !damaged.Exists(replica => replica.Range == each.Key)))
            _failed.TryRemove(range, out _);
        return damaged
            .Where(IsDue)
            .Select(replica => new JobStep(
                replica.Range,
                stopping => MendAsync(replica, stopping),
                why => DamageLog.NotMended(logger, replica.Range, why)
            ));
    }

    public async Task<GapPage> ReadGapAsync(GapRequest request) =>
        await OpenAsync(request.Range, request.Replica) is { } replica
            ? await GapPages.ReadAsync(replica, request, time)
            : GapPages.Refuse("it has no complete replica");

    /// <summary>Null if the replica cannot be used, or has not applied the record.</summary>
    public async Task<ReplicaDamage?> SurveyAsync(RangeId range, Guid id, Lsn applied)
    {
        if (await OpenAsync(range, id) is not { } replica || !await GapPages.CatchesUpAsync(replica, applied, time))
            return null;
        var (lsn, isGivingUp) = (replica.AppliedLsn, replica.IsGivingUp);
        var lost = await MendingOf(replica).FindLostAsync();
        return new(lsn, host.FindLeader(range) is not null, isGivingUp, [.. lost]);
    }

    /// <summary>
    /// Logs it as the range's leader. A range that was replaced takes no more records, and only its successor's source
    /// matters: that one erases by itself, and a crash before its checkpoint undoes that.
    /// </summary>
    public async Task<Failure?> GiveUpAsync(RangeId range, KeyGap[] gaps)
    {
        // Right after a recovery the old leader may still run, and can commit nothing.
        if (
            catalog.Current is { } view
            && FindUnfilled(view, range) is { } replaced
            && (replaced.Holder, replaced.Source.Node) == (range, nodes.Self)
        )
            await store.StopAsync(range);
        if (host.FindLeader(range) is { } leader)
            return await leader.GiveUpAsync(gaps);
        if (
            catalog.Current is not { } snapshot
            || FindUnfilled(snapshot, range) is not { } row
            || await OpenAsync(range, row.Source.Id) is not { IsLoaded: true } source
        )
            return Failure.NotApplied(ErrorCode.Unavailable, $"range {range} has just changed its leader; try again");
        source.GiveUp(gaps);
        return null;
    }

    private bool IsDue(RangeReplica replica) =>
        !_failed.TryGetValue(replica.Range, out var last)
        || last.GivenUp != replica.MendingBasis.GivenUp.Length
        || time.GetElapsedTime(last.At) >= Pauses.After(last.Count);

    private async Task MendAsync(RangeReplica replica, CancellationToken stopping)
    {
        var (range, givenUp) = (replica.Range, replica.MendingBasis.GivenUp.Length);
        var last = _failed.GetValueOrDefault(range);
        string? left = null;
        try
        {
            var mending = MendingOf(replica);
            if (last is null && replica.HasDamagedRun)
                await mending.CheckOtherFilesAsync(stopping);
            left = await mending.MendAsync(stopping);
        }
        catch (ObjectDisposedException)
        {
            return; // it has left memory, as when a whole copy came first
        }
        finally
        {
            _failed[range] = new(last?.GivenUp == givenUp ? last.Count + 1 : 1, time.GetTimestamp(), givenUp, left);
        }

        if (left is null)
        {
            _failed.TryRemove(range, out _);
            DamageLog.Mended(logger, range);
            return;
        }

        // Without a leader, the peers do not learn how far their logs are committed.
        if (catalog.Find(range) is not null)
            elections.Demand(range, ElectionReason.Repair);
        if (left != last?.Problem)
            DamageLog.Waits(logger, range, left);
    }

    private ReplicaMending MendingOf(RangeReplica replica)
    {
        var snapshot = catalog.Current;
        var range = snapshot?.FindRange(replica.Range) ?? snapshot?.FindSuccession(replica.Range)?.Range;
        var peers = range?.AllReplicas ?? [];
        return new(
            replica,
            [.. peers.Where(peer => peer.Node != nodes.Self).Select(peer => new GapPeer(peer, Ask(peer.Node)))],
            time
        );

        Func<GapRequest, Task<GapPage>> Ask(string node) =>
            request =>
                nodes.IsUp(node)
                    ? nodes.UnlessSilentAsync(node, nodes.ReadGapAsync(node, request))
                    : Task.FromResult(GapPages.Refuse("it is down"));
    }

    private async Task<RangeReplica?> OpenAsync(RangeId range, Guid id) =>
        store.Find(range) is { IsOpened: true }
        && (await store.OpenAsync(range, id)).Acceptor
            is { IsRecovering: false, IsUnfilled: false, Replica: { RunFiles: not null } replica }
            ? replica
            : null;

    /// <param name="Count">The attempts that have failed in a row.</param>
    /// <param name="At">When the last one did.</param>
    /// <param name="GivenUp">The records that waited to be erased. Another one may end the damage.</param>
    /// <param name="Problem">What it could not mend.</param>
    private sealed record Attempt(int Count, long At, int GivenUp, string? Problem);
}
