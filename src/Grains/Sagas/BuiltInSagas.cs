using System.Threading.Channels;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Sagas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Stores the saga definitions that come with GrainDb as soon as their keyspace exists. Every node tries; the first one
/// stores them.
/// </summary>
internal sealed class BuiltInSagas(
    IEnumerable<SagaDefinition> builtIn,
    SagaDefinitions definitions,
    TimeProvider time,
    ILogger<BuiltInSagas> logger
) : BackgroundLoop(time, logger)
{
    private static readonly TimeSpan PutTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly Channel<bool> _replaced = Channel.CreateBounded<bool>(1);
    private long? _history;

    /// <summary>
    /// Stores the definitions again if a restore or a forced failover may have lost them. One caller at a time.
    /// </summary>
    public void Follow(CatalogSnapshot snapshot)
    {
        if (snapshot.FindActive(SystemKeyspaces.Sagas)?.HistoryId is not { } history)
            return;
        if (_history is { } known && known != history)
            _replaced.Writer.TryWrite(true);
        _history = history;
    }

    protected override TimeSpan Period => Continuous;

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        await StoreAsync(stopping);
        await _replaced.Reader.ReadAsync(stopping);
    }

    private async Task StoreAsync(CancellationToken stopping)
    {
        foreach (var definition in builtIn)
        {
            while (true)
            {
                // A stopping node does not wait for the answer: the next start stores the same definitions again.
                var answer = await definitions
                    .PutAsync(definition, stamp: null, PutTimeout, stopping)
                    .WaitAsync(stopping);
                if (answer.Failure is null)
                    break;
                if (answer.Failure.Code == ErrorCode.SagaDefinitionExists)
                {
                    SagasLog.NotStored(Logger, definition.Name, definition.Version, answer.Failure.Detail);
                    break;
                }

                await Task.Delay(Pause, Time, stopping);
            }
        }
    }
}
