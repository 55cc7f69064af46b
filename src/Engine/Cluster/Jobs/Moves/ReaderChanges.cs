using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Moves;

/// <summary>
/// Keeps the readers of ranges that are led here as their rules say. The range's row is authoritative: (1) the leader
/// has new replicas created; (2) one write to the catalog names them as readers, and lists those that go as leaving;
/// (3) the leader sends its log to the readers of the row; (4) <see cref="VoterChanges"/> deletes the leaving ones. A
/// crash after (1) leaves an empty replica, which the next leader uses or replaces.
/// </summary>
internal sealed class ReaderChanges(
    ICatalog catalog,
    INodes nodes,
    NewReplicas replicas,
    CopyRoom room,
    ILogger<ReaderChanges> logger
) : ILeaderJob
{
    /// <summary>With an older view the catalog is probably out of reach, and no row could be written.</summary>
    private static readonly TimeSpan MaxViewAge = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Changes that wait for their write. The catalog takes one write at a time, so all that wait go together.
    /// </summary>
    private readonly ConcurrentDictionary<RangeId, Change> _waiting = new();
    private readonly AsyncLock _writing = new();

    private sealed record Change(RangeLeader Leader, ReplicaDescriptor[] Created);

    /// <summary>Tells a leader the readers of the last known row. Needs no answer of the catalog.</summary>
    public void Follow(RangeLeader leader)
    {
        if (catalog.Current is not { Regions.Count: > 1 } snapshot || snapshot.FindRange(leader.Range) is not { } range)
            return;
        leader.RegionOf = snapshot.RegionOf;
        leader.SetReaders(range.Readers ?? []);
    }

    public JobStep? Next(RangeLeader leader) =>
        catalog.Current is { Regions.Count: > 1 } snapshot
        && catalog.Age < MaxViewAge
        && Plan(snapshot, leader) is not null
            ? new(
                leader.Range,
                stopping => ChangeAsync(leader, stopping),
                why => ReaderChangesLog.NotChanged(logger, leader.Range, why)
            )
            : null;

    /// <returns>Null if nothing should change now. A change of the voters and a split go first.</returns>
    private ReaderStep? Plan(CatalogSnapshot snapshot, RangeLeader leader)
    {
        if (
            leader.Range == RangeId.Meta
            || snapshot.FindRange(leader.Range) is not { } range
            || snapshot.FindActive(range.Keyspace) is null
        )
            return null;
        if (range is { Readers: null, EarlierCopies: null } && snapshot.RuleOf(range) is not { Readers.Count: > 0 })
            return null;
        var step = new ReaderPlacement(snapshot, range, nodes.IsUp, leader.StateOf).Next();
        step = step with { Add = Array.FindAll(step.Add, name => !room.HasRefused(name, range.Id)) };
        if (step.Add.Length > 0 && SplitLeftovers.WouldBeCopied(snapshot, leader.Replica))
            return null;
        var isSettled =
            leader is { HasLease: true, HasSettledVoters: true }
            && snapshot.FindSplit(range.Id) is null
            && snapshot.FindSplitInto(range.Id) is null;
        return !step.IsEmpty && isSettled && range.Replicas.ToHashSet().SetEquals(leader.Configuration.Voters)
            ? step
            : null;
    }

    private async Task ChangeAsync(RangeLeader leader, CancellationToken stopping)
    {
        var snapshot = await catalog.RefreshAsync(stopping);
        if (Plan(snapshot, leader) is not { } step)
            return;
        var created = await Task.WhenAll(step.Add.Select(name => TryCreateAsync(leader, snapshot, name)));
        _waiting[leader.Range] = new Change(leader, [.. created.OfType<ReplicaDescriptor>()]);
        using (await _writing.EnterAsync())
            await RecordAsync(stopping);
    }

    /// <summary>A node that fails must not keep the other regions from getting their readers.</summary>
    private async Task<ReplicaDescriptor?> TryCreateAsync(RangeLeader leader, CatalogSnapshot snapshot, string name)
    {
        var range = snapshot.FindRange(leader.Range)!;
        var isSplitOff = (range.EarlierCopies ?? []).Any(copy =>
            copy.Replica.Node == name && snapshot.FindSuccession(copy.Range) is null
        );
        try
        {
            return await replicas.PrepareAsync(leader, name, range.ReaderOn(name)?.Id, isSplitOff);
        }
        catch (Exception exception)
        {
            ReaderChangesLog.NotChanged(
                logger,
                leader.Range,
                $"node {name} has created no reader: {exception.Message}"
            );
            return null;
        }
    }

    private async Task RecordAsync(CancellationToken stopping)
    {
        var changes = _waiting
            .Keys.Select(range => _waiting.TryRemove(range, out var change) ? change : null)
            .OfType<Change>()
            .ToList();
        if (
            changes is []
            || !await catalog.UpdateAsync(snapshot => changes.SelectMany(change => RowsOf(snapshot, change)), stopping)
        )
            return;

        foreach (var leader in changes.Select(change => change.Leader))
        {
            Follow(leader);
            ReaderChangesLog.Changed(
                logger,
                leader.Range,
                leader.Readers.Count == 0 ? "no node" : string.Join(", ", leader.Readers.Select(reader => reader.Node))
            );
        }
    }

    /// <summary>Plans again, because the rule or the row may have changed while the replicas were created.</summary>
    private IEnumerable<MetaChange> RowsOf(CatalogSnapshot snapshot, Change change)
    {
        if (Plan(snapshot, change.Leader) is not { } step)
            return [];
        var leaving = (snapshot.FindMove(change.Leader.Range)?.Leaving ?? []).Concat(step.Remove);
        ReplicaDescriptor[] added =
        [
            .. change.Created.Where(reader => step.Add.Contains(reader.Node, StringComparer.Ordinal)).Except(leaving),
        ];
        return added.Length + step.Remove.Length + step.Release.Length == 0
            ? []
            : ReaderPlacement.Record(snapshot, snapshot.FindRange(change.Leader.Range)!, added, step);
    }
}

/// <summary>Log messages of readers: event ids 2540–2559.</summary>
internal static partial class ReaderChangesLog
{
    [LoggerMessage(2540, LogLevel.Information, "range {Range}: its readers are on {Nodes} now")]
    public static partial void Changed(ILogger logger, RangeId range, string nodes);

    [LoggerMessage(
        2541,
        LogLevel.Warning,
        "range {Range}: its readers cannot be changed yet: {Reason} (if this repeats, look for nodes that are "
            + "down or full)"
    )]
    public static partial void NotChanged(ILogger logger, RangeId range, string reason);

    [LoggerMessage(
        2542,
        LogLevel.Warning,
        "the commit positions cannot be saved; after a restart, readers here would serve older data until they "
            + "hear their leaders: {Reason} (check the disk)"
    )]
    public static partial void HintsNotSaved(ILogger logger, string reason);
}
