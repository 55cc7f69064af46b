using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Api.Health;

/// <summary>
/// Whether the nodes of this process are ready to serve. They are not from the beginning of a shutdown on.
/// </summary>
internal sealed class NodeReadiness
{
    /// <summary>A node that does not answer within this time is not ready.</summary>
    public static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>For a question that a node must pass on to all others.</summary>
    private static readonly TimeSpan ClusterTimeout = TimeSpan.FromSeconds(10);

    private volatile (string Name, IServiceProvider Services)[] _nodes = [];
    private volatile bool _draining;
    private volatile bool _started;

    /// <summary>Whether every node has been ready once.</summary>
    public bool Started => _started;

    /// <summary>For a host that serves one node. Its reasons name no node.</summary>
    internal static NodeReadiness Of(IServiceProvider node) => new() { _nodes = [("", node)] };

    /// <summary>Asks these nodes from now on. Call this before their hosts start.</summary>
    public void Watch(IEnumerable<(string Name, IServiceProvider Services)> nodes) => _nodes = [.. nodes];

    public void MarkStarted() => _started = true;

    public void MarkDraining() => _draining = true;

    public bool IsDraining => _draining;

    /// <summary>Null when all nodes of this process are ready; else why not.</summary>
    /// <param name="readsSuffice">Whether a node with a full disk or full memory is ready too.</param>
    public Task<string?> AskAsync(bool readsSuffice, CancellationToken cancellationToken) =>
        AskEachAsync((view, token) => view.GetReadinessAsync(readsSuffice, token), cancellationToken);

    /// <summary>Null once all replicas of this process have had their data; else what is missing.</summary>
    public Task<string?> CheckCaughtUpAsync(CancellationToken cancellationToken) =>
        AskEachAsync((view, token) => view.CheckCaughtUpAsync(token), cancellationToken);

    /// <summary>Null when this process is ready, and any one node of the cluster may stop; else why not.</summary>
    public async Task<string?> CheckNodeMayStopAsync(CancellationToken cancellationToken)
    {
        if (await AskAsync(readsSuffice: true, cancellationToken) is { } reason)
            return reason;
        return MembersOf(_nodes).Select(node => node.Services).FirstOrDefault() is { } services
            ? await AskAsync(
                services,
                (view, token) => view.CheckNodeMayStopAsync(token),
                ClusterTimeout,
                cancellationToken
            )
            : "no node runs in this process";
    }

    /// <summary>A node that was removed from a cluster in one process has left it to the others.</summary>
    private static IEnumerable<(string Name, IServiceProvider Services)> MembersOf(
        (string Name, IServiceProvider Services)[] nodes
    ) => nodes.Where(node => nodes.Length == 1 || !node.Services.GetRequiredService<IClusterTopology>().IsRemoved);

    private async Task<string?> AskEachAsync(
        Func<IClusterView, CancellationToken, Task<string?>> ask,
        CancellationToken cancellationToken
    )
    {
        var nodes = _nodes;
        foreach (var (name, services) in MembersOf(nodes))
        {
            if (_draining)
                return "shutting down";
            if (await AskAsync(services, ask, AnswerTimeout, cancellationToken) is { } reason)
                return nodes.Length == 1 ? reason : $"{name}: {reason}";
        }

        return null;
    }

    private static async Task<string?> AskAsync(
        IServiceProvider services,
        Func<IClusterView, CancellationToken, Task<string?>> ask,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        try
        {
            return await ask(services.GetRequiredService<IClusterView>(), limit.Token).WaitAsync(limit.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return $"no response within {timeout.TotalSeconds} s";
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            return exception.WithCauses();
        }
    }
}
