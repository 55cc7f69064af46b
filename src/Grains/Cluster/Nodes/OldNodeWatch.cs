using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Nodes;

/// <summary>
/// Asks each running node once for its format, and counts it as down if it is too old. At the first start of this
/// release in a data directory, such a node ends the start instead. Nothing new has been written then, unless the
/// journal could not be replayed whole. So the operator can still upgrade in steps.
/// </summary>
internal sealed partial class OldNodeWatch(
    NodeOptions node,
    NodeStorage storage,
    LiveNodes live,
    CatalogCache catalog,
    IGrainFactory grains,
    TimeProvider time,
    ILogger<OldNodeWatch> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>How long a round, or the start, waits for the other nodes. A later answer counts too.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PauseAtStart = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<SiloAddress, int> _formats = new();

    protected override TimeSpan Period => TimeSpan.FromSeconds(1);

    /// <summary>A view of the membership that lacks this node may lack others too.</summary>
    private bool HaveAllAnswered =>
        live.IsUp(node.Name)
        && !live.IsConnecting
        && live.Silos.All(other => other.Key == node.Name || _formats.ContainsKey(other.Value));

    /// <exception cref="NodeStartException">A running node is too old.</exception>
    protected override async Task StartedAsync(CancellationToken cancellationToken)
    {
        if (storage.Admission.IsCompleted)
            return;
        try
        {
            var budget = new TimeBudget(Time, AnswerTimeout);
            do
            {
                if (await FindTooOldAsync(budget.Left, cancellationToken) is [var old, ..])
                    throw new NodeStartException(
                        $"node {node.Name}: node {old.Key} runs release {ReleaseOf(old.Value)}, which does not work "
                            + "with this one. Upgrade all nodes to 0.7.0 first, or stop all nodes and then start them "
                            + "with this release"
                    );
            } while (!HaveAllAnswered && await budget.TryPauseAsync(PauseAtStart, cancellationToken));

            storage.Admit();
        }
        finally
        {
            storage.EndAdmission();
        }
    }

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        if (!await storage.Admission.WaitAsync(stopping))
            return;
        foreach (var (name, silo) in await FindTooOldAsync(AnswerTimeout, stopping))
        {
            if (live.TryExclude(silo))
                LogTooOld(Logger, name, ReleaseOf(silo));
        }

        foreach (var gone in _formats.Keys.Except(live.Silos.Values))
            _formats.TryRemove(gone, out _);
    }

    private async Task<List<KeyValuePair<string, SiloAddress>>> FindTooOldAsync(
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var others = live.Silos.Where(other => other.Key != node.Name).ToList();
        await Task.WhenAll(
                others
                    .Where(other => !_formats.ContainsKey(other.Value))
                    .Select(other => AskAsync(other.Key, other.Value))
            )
            .WaitAsync(timeout, Time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return others.FindAll(other =>
            _formats.TryGetValue(other.Value, out var format) && ClusterFormat.IsTooOld(format, catalog.Current)
        );
    }

    /// <summary>Of a node that is too old. Nodes up to 0.3.0 tell no format.</summary>
    private string ReleaseOf(SiloAddress silo) =>
        _formats[silo] switch
        {
            NodeRow.FormatOf070 => "0.7.0",
            NodeRow.FormatOf060 => "0.6.0",
            NodeRow.FormatOf050 => "0.5.0",
            NodeRow.FormatOf040 => "0.4.0",
            _ => "0.3.0 or earlier",
        };

    private async Task AskAsync(string name, SiloAddress silo)
    {
        try
        {
            var format = (await grains.GetGrain<INodeGrain>(name).GetMetaKnowledgeAsync()).RecordFormat;
            if (silo.Equals(live.Find(name))) // otherwise its successor may have answered
                _formats[silo] = format;
        }
        catch (Exception)
        {
            // The next round asks again.
        }
    }

    [LoggerMessage(
        1220,
        LogLevel.Error,
        "node {Node} runs release {Release}, which is too old for this cluster. It counts as down and gets no "
            + "replicas; stop it, and start it with this release"
    )]
    private static partial void LogTooOld(ILogger logger, string node, string release);
}
