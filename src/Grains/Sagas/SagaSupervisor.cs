using System.Diagnostics.Metrics;
using System.Text.Json;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Wakes live sagas that are overdue, for example after their node died. Each node supervises the ranges of sagas that
/// it leads. So every live saga has exactly one supervising node, without another election or more state. Waking a
/// running saga is harmless.
/// </summary>
internal sealed class SagaSupervisor(
    NodeOptions node,
    SagaHomes homes,
    LocalRanges local,
    LiveNodes live,
    SagaDefinitions definitions,
    SagaRoutes routes,
    DatabaseTime time,
    ILogger<SagaSupervisor> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>How long an activation may take to handle a due saga before the supervisor wakes it.</summary>
    private static readonly TimeSpan WakeDelay = TimeSpan.FromSeconds(2);

    /// <summary>Limits how long a round waits for a definition that only a metric needs.</summary>
    private static readonly TimeSpan DefinitionTimeout = TimeSpan.FromMilliseconds(200);

    private const int RowsPerPage = 500;
    private const int WakesAtOnce = 32;

    private volatile Counts _counts = new(0, 0, 0);
    private HashSet<string> _lastNodes = [];
    private HashSet<RangeId> _lastRanges = [];

    /// <summary>Sagas that have not ended and are past their deadline, in the ranges that this node leads.</summary>
    public int Overdue => _counts.Overdue;

    protected override TimeSpan Period => Continuous;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        var began = Time.GetTimestamp();
        await SuperviseRangesAsync(stopping);
        await new SupervisionPause(Time, MayHaveLostSagas).WaitAsync(Time.GetElapsedTime(began), stopping);
    }

    protected override Meter CreateMeter()
    {
        var meter = ProcessMeter.OfNode(node.Name);
        meter.CreateObservableGauge(
            "graindb.saga.live",
            () => _counts.Live,
            "{saga}",
            "Sagas that have not ended, in the ranges that this node leads."
        );
        meter.CreateObservableGauge(
            "graindb.saga.stuck",
            () => _counts.Stuck,
            "{saga}",
            "Sagas that need a person to continue, in the ranges that this node leads."
        );
        meter.CreateObservableGauge(
            "graindb.saga.overdue",
            () => Overdue,
            "{saga}",
            "Sagas that have not ended and are past their deadline, in the ranges that this node leads."
        );
        return meter;
    }

    private bool MayHaveLostSagas() =>
        HasNodesChanged(LiveNames())
        || homes
            .Keyspaces.SelectMany(map => map.Ranges)
            .Any(range => local.Find(range.Id) is not null && !_lastRanges.Contains(range.Id));

    private HashSet<string> LiveNames() => live.Names().ToHashSet(StringComparer.Ordinal);

    private bool HasNodesChanged(HashSet<string> nodes) => !nodes.SetEquals(_lastNodes);

    /// <summary>
    /// Wakes due sagas at once if a node joined or left, or if this node has just begun to lead the range: their
    /// activations may be lost.
    /// </summary>
    private async Task SuperviseRangesAsync(CancellationToken stopping)
    {
        var nodes = LiveNames();
        var isChanged = HasNodesChanged(nodes);
        var counts = new Counts(0, 0, 0);
        var led = new HashSet<RangeId>();
        foreach (
            var (keyspace, range) in homes.Keyspaces.SelectMany(
                map => map.Ranges,
                (map, range) => (map.Keyspace, range)
            )
        )
        {
            if (local.Find(range.Id) is not { } leader)
                continue;

            led.Add(range.Id);
            try
            {
                counts += await SuperviseAsync(
                    leader,
                    range,
                    keyspace.FailedOverAt.ToTime(),
                    isChanged || !_lastRanges.Contains(range.Id) ? TimeSpan.Zero : WakeDelay,
                    stopping
                );
            }
            catch (Exception exception)
                when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
            {
                CountFailures(1);
                SagasLog.NotSupervised(Logger, exception, range.Id);
            }
        }

        (_counts, _lastNodes, _lastRanges) = (counts, nodes, led);
    }

    /// <summary>
    /// Also wakes the sagas that were under way at a forced failover, so that they are held and show as stuck.
    /// </summary>
    private async Task<Counts> SuperviseAsync(
        RangeLeader leader,
        RangeDescriptor range,
        DateTimeOffset failedOverAt,
        TimeSpan timeout,
        CancellationToken stopping
    )
    {
        var counts = new Counts(0, 0, 0);
        for (var i = 0; i < SagaKeys.Buckets; i++)
        {
            var start = SagaKeys.IndexOf(SagaKeys.BucketName(i), hasEnded: false);
            if (!range.Contains(start))
                continue;
            var end = ScanQuery.EndOfPrefix(start)!.Value.ToArray();
            await foreach (var page in leader.ScanPagesAsync(range, start, end, RowsPerPage, keysOnly: false))
            {
                if (page.Failure is not null)
                    return counts; // no longer the leader
                var rows = Decode(page.Items, range.Id);
                counts += new Counts(
                    page.Items.Count,
                    rows.Count(row => row.Status is SagaStatus.StuckForward or SagaStatus.StuckBackward),
                    0
                );
                var overdue = Time.GetUtcNow() - timeout;
                await Parallel.ForEachAsync(
                    rows.Where(row => row.Due <= overdue || row.UpdatedAt < failedOverAt),
                    new ParallelOptions { MaxDegreeOfParallelism = WakesAtOnce, CancellationToken = stopping },
                    async (row, token) => await WakeAsync(row.Id).WaitAsync(token)
                );
                counts += new Counts(0, 0, await CountOverdueAsync(rows, stopping));
            }
        }

        return counts;
    }

    /// <summary>Sagas count as overdue only if their definition can be read now.</summary>
    private async Task<int> CountOverdueAsync(List<SagaIndexRow> rows, CancellationToken stopping)
    {
        var overdue = 0;
        foreach (var sagas in rows.GroupBy(row => (row.Definition, row.Version)))
        {
            try
            {
                var (_, definition) = await definitions.FindAsync(
                    sagas.Key.Definition,
                    sagas.Key.Version,
                    DefinitionTimeout,
                    stopping
                );
                if (definition?.Deadline is { } deadline)
                    overdue += sagas.Count(row => row.StartedAt + deadline < Time.GetUtcNow());
            }
            catch (InvalidDataException)
            {
                // a newer version of the program wrote the definition
            }
        }

        return overdue;
    }

    private async Task WakeAsync(string saga)
    {
        try
        {
            await routes.WakeAsync(saga);
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            SagasLog.NotWoken(Logger, saga, exception.Message); // the next round tries again
        }
    }

    private List<SagaIndexRow> Decode(IReadOnlyList<ScanItem> items, RangeId range)
    {
        var rows = new List<SagaIndexRow>(items.Count);
        foreach (var item in items)
        {
            try
            {
                rows.Add(SagaIndexRow.Decode(item.Value.Span));
            }
            catch (JsonException exception)
            {
                SagasLog.UnreadableIndex(Logger, exception, range);
            }
        }

        return rows;
    }

    private sealed record Counts(int Live, int Stuck, int Overdue)
    {
        public static Counts operator +(Counts left, Counts right) =>
            new(left.Live + right.Live, left.Stuck + right.Stuck, left.Overdue + right.Overdue);
    }
}
