using System.Diagnostics.Metrics;
using System.Text.Json;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Sagas;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas.Indexing;

/// <summary>
/// Counts the live sagas in the ranges that this node leads, for two metrics. It must read them all, so it pauses the
/// longer the more there are. No saga and no list waits for it.
/// </summary>
internal sealed class SagaCensus(
    NodeOptions node,
    SagaHomes homes,
    LocalRanges local,
    SagaDefinitions definitions,
    DatabaseTime time,
    ILogger<SagaCensus> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>Limits how long a round waits for a definition.</summary>
    private static readonly TimeSpan DefinitionTimeout = TimeSpan.FromMilliseconds(200);

    private volatile int _live;
    private volatile int _overdue;

    /// <summary>Sagas that have not ended and are past their deadline.</summary>
    public int Overdue => _overdue;

    /// <summary>A millisecond for each saga is about a hundred times what it takes to read it.</summary>
    protected override TimeSpan Period => TimeSpan.FromMilliseconds(Math.Clamp(_live, 2_000, 300_000));

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        var (live, overdue) = (0, 0);
        foreach (var bucket in LedBucket.All(homes, local))
        {
            try
            {
                await foreach (
                    var page in bucket.ScanAsync(SagaKeys.IndexOf(bucket.Name, hasEnded: false), keysOnly: false)
                )
                {
                    stopping.ThrowIfCancellationRequested();
                    live += page.Items.Count;
                    overdue += await CountOverdueAsync(
                        [.. page.Items.Select(item => SagaIndexRow.Decode(item.Value.Span))],
                        stopping
                    );
                }
            }
            catch (GrainDbException)
            {
                // The next leader counts them.
            }
            catch (JsonException exception)
            {
                SagasLog.UnreadableIndex(Logger, exception, bucket.Range.Id);
            }
        }

        _live = live;
        _overdue = overdue;
    }

    protected override Meter CreateMeter()
    {
        var meter = ProcessMeter.OfNode(node.Name);
        meter.CreateObservableGauge(
            "graindb.saga.live",
            () => _live,
            "{saga}",
            "Sagas that have not ended, in the ranges that this node leads."
        );
        meter.CreateObservableGauge(
            "graindb.saga.overdue",
            () => Overdue,
            "{saga}",
            "Sagas that have not ended and are past their deadline, in the ranges that this node leads."
        );
        return meter;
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
}
