using System.Globalization;
using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas.Participants;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Deletes sagas whose retention has ended, in the ranges of sagas that this node leads. It first deletes the effect
/// records of their services and then the log. After a crash in between, the log is still there, and the next round
/// repeats both.
/// <para>
/// Invariant: an effect record outlives every call that it must recognize. A call lasts at most for its step's timeout
/// (<see cref="SagaLimits.MaxTimeout"/>), and the shortest retention is several times as long.
/// </para>
/// <para>
/// A new saga may have the same id. Its records are younger than half of the retention, and the old saga's records are
/// older, so even a late round deletes only the old ones. The log is deleted only while the old saga's <c>over</c> row
/// exists.
/// </para>
/// </summary>
internal sealed class SagaSweep(
    NodeOptions node,
    SagaHomes homes,
    LocalRanges local,
    SagaDefinitions definitions,
    SagaServiceRegistry services,
    CallRecords records,
    DatabaseTime time,
    ILogger<SagaSweep> logger
) : IJob
{
    private const int SagasPerPage = 50;

    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ShortestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(10);

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval =>
        TimeSpan.FromTicks(Math.Clamp(node.SagaRetention.Ticks / 10, ShortestPause.Ticks, LongestPause.Ticks));

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot) =>
        StepsAt(time.GetUtcNow(), LongestRetention(node.SagaRetention, snapshot.Members));

    /// <summary>One node that lacks the setting must not delete the sagas that the others are told to keep.</summary>
    internal static TimeSpan LongestRetention(TimeSpan own, IEnumerable<NodeRow> members) =>
        members
            .Select(row => row.Settings?.GetValueOrDefault("SagaRetentionHours"))
            .Select(text =>
                double.TryParse(text, CultureInfo.InvariantCulture, out var hours) ? TimeSpan.FromHours(hours) : own
            )
            .Append(own)
            .Max();

    /// <summary>One step for each range of sagas that this node leads.</summary>
    public IEnumerable<JobStep> StepsAt(DateTimeOffset now, TimeSpan retention)
    {
        var cutoff = Timestamp.FromTime(now - (retention / 2));
        foreach (var range in homes.Keyspaces.SelectMany(map => map.Ranges))
        {
            if (local.Find(range.Id) is { } leader)
                yield return new(
                    range.Id,
                    stopping => SweepAsync(leader, range, now - retention, cutoff, stopping).WaitAsync(stopping),
                    reason => SagasLog.NotSwept(logger, range.Id, reason)
                );
        }
    }

    private async Task SweepAsync(
        RangeLeader leader,
        RangeDescriptor range,
        DateTimeOffset before,
        Timestamp cutoff,
        CancellationToken stopping
    )
    {
        for (var bucket = 0; bucket < SagaKeys.Buckets; bucket++)
        {
            var (start, end) = (
                SagaKeys.OverOf(SagaKeys.BucketName(bucket), before: null),
                SagaKeys.OverOf(SagaKeys.BucketName(bucket), before)
            );
            if (!range.Contains(start))
                continue;
            await foreach (var page in leader.ScanPagesAsync(range, start, end, SagasPerPage, keysOnly: false))
            {
                stopping.ThrowIfCancellationRequested();
                if (page.Failure is not null)
                    return; // no longer the leader
                var over = page
                    .Items.Select(item => (Row: item, Saga: Decode(item, range.Id)))
                    .Where(each => each.Saga is not null)
                    .ToList();
                if (over.Count > 0 && await ForgetAsync([.. over.Select(each => each.Saga!)], cutoff, stopping))
                {
                    foreach (var (row, saga) in over)
                        await RemoveAsync(leader, range, row, saga!.Id);
                }
            }
        }
    }

    /// <summary>Asks all services to delete their effect records of these sagas.</summary>
    /// <returns>True if all of them did; otherwise the next round tries again.</returns>
    private async Task<bool> ForgetAsync(IReadOnlyList<SagaOver> sagas, Timestamp cutoff, CancellationToken stopping)
    {
        var steps = new List<(string Service, string Saga, string Step)>();
        foreach (var saga in sagas)
        {
            var (failure, definition) = await definitions.FindAsync(
                saga.Definition,
                saga.Version,
                ReadTimeout,
                stopping
            );
            if (definition is null)
            {
                Report(saga.Id, failure!);
                return false;
            }

            steps.AddRange(definition.Steps.Select(step => (step.Service, saga.Id, step.Name)));
        }

        foreach (
            var (service, kept) in steps
                .GroupBy(step => step.Service)
                .Select(group => (services.Find(group.Key), group))
        )
        {
            foreach (var some in kept.Select(step => (step.Saga, step.Step)).Chunk(Participant.MaxForgottenAtOnce))
            {
                // Records of a service that this node lacks would answer for a later saga with the same id.
                var forgetting = service is null
                    ? records.ForgetAsync(some, cutoff, stopping)
                    : service.ForgetAsync(some, cutoff, stopping);
                if (await forgetting is { } failure)
                {
                    Report(some[0].Saga, failure);
                    return false;
                }
            }
        }

        return true;
    }

    /// <summary>
    /// An unreachable region is reported elsewhere, and would repeat here for every page of every round.
    /// </summary>
    private void Report(string saga, Failure failure)
    {
        if (failure.Code != ErrorCode.RegionUnreachable)
            SagasLog.NotForgotten(logger, saga, failure.Detail);
    }

    /// <summary>
    /// Deletes the log and the index rows in one write, because the rest of a log would look like a different saga.
    /// </summary>
    private static async Task RemoveAsync(RangeLeader leader, RangeDescriptor range, ScanItem over, string saga)
    {
        var index = SagaKeys.Index(saga, hasEnded: true);
        var entry = await leader.ReadAsync(new RangeRead(index, Timestamp.Zero, range.Generation));
        if (entry.Failure is not null || !entry.Found)
            return; // no longer the leader, or another round has deleted the saga
        var removals = new List<KeyWrite>
        {
            SagaRows.Delete(over.Key, new WriteCondition(ConditionKind.VersionEquals, over.Version)),
            SagaRows.Delete(index, WriteCondition.None),
        };
        foreach (var key in SagaIndex.KeysOf(SagaIndexRow.Decode(entry.Value.Span)))
            removals.Add(SagaRows.Delete(key, WriteCondition.None));
        foreach (var prefix in new[] { SagaKeys.Log(saga), SagaKeys.QuotedKeys(saga) })
        {
            var end = ScanQuery.EndOfPrefix(prefix)!.Value.ToArray();
            await foreach (
                var page in leader.ScanPagesAsync(range, prefix, end, KeyLimits.MaxScanLimit, keysOnly: true)
            )
            {
                if (page.Failure is not null)
                    return;
                removals.AddRange(page.Items.Select(row => SagaRows.Delete(row.Key, WriteCondition.None)));
            }
        }

        if ((await leader.WriteAsync(new RangeWrite([.. removals], range.Generation))).Failure is null)
            SagaInstruments.Removed.Add(1);
    }

    private SagaOver? Decode(ScanItem row, RangeId range)
    {
        try
        {
            return SagaOver.Decode(row.Value.Span);
        }
        catch (JsonException exception)
        {
            SagasLog.UnreadableIndex(logger, exception, range);
            return null;
        }
    }
}
