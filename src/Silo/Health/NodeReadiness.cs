using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Silo.Health;

/// <summary>
/// Whether the nodes of this process are ready to serve. They are not from the beginning of a shutdown on.
/// </summary>
public sealed class NodeReadiness
{
    /// <summary>A node that does not answer within this time is not ready.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private volatile (string Name, IServiceProvider Services)[] _nodes = [];
    private volatile bool _draining;
    private volatile bool _started;

    /// <summary>Whether every node has been ready once.</summary>
    public bool Started => _started;

    /// <summary>Asks these nodes from now on. Call this before their hosts start.</summary>
    public void Watch(IEnumerable<(string Name, IServiceProvider Services)> nodes) => _nodes = [.. nodes];

    public void MarkStarted() => _started = true;

    public void MarkDraining() => _draining = true;

    public bool IsDraining => _draining;

    /// <summary>Null when all nodes of this process are ready; else why not.</summary>
    /// <param name="readsSuffice">Whether a node is ready too if it only serves reads because its disk is full.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    public async Task<string?> AskAsync(bool readsSuffice, CancellationToken cancellationToken)
    {
        var nodes = _nodes;

        // A node that was removed from a cluster in one process has left it to the others.
        foreach (
            var (name, services) in nodes.Where(node =>
                nodes.Length == 1 || !node.Services.GetRequiredService<IClusterTopology>().IsRemoved
            )
        )
        {
            if (_draining)
                return "shutting down";
            if (
                await AskAsync(
                    token => services.GetRequiredService<IClusterView>().GetReadinessAsync(readsSuffice, token),
                    cancellationToken
                ) is
                { } reason
            )
                return nodes.Length == 1 ? reason : $"{name}: {reason}";
        }

        return null;
    }

    private static async Task<string?> AskAsync(
        Func<CancellationToken, Task<string?>> ask,
        CancellationToken cancellationToken
    )
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(Patience);
        try
        {
            return await ask(patience.Token).WaitAsync(patience.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return $"no answer within {Patience.TotalSeconds} s";
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            return exception.WithCauses();
        }
    }
}
