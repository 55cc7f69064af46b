using GrainDb.Interfaces.Errors;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Messages;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// The hosts of all nodes of this process. They start together, and are given up together when one is lost: the nodes
/// of an embedded cluster share the exporter of metrics, and what stalled one has stalled all.
/// </summary>
internal sealed class NodeGroup : IAsyncDisposable
{
    /// <summary>Time limit for hosts that are given up to come to rest.</summary>
    public static readonly TimeSpan RestTime = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(100);

    private readonly EmbeddedSize? _size;
    private readonly SurplusNodes? _surplus;

    /// <param name="nodes">The first one of each region serves HTTP.</param>
    /// <param name="size">Of an embedded cluster without regions; otherwise null.</param>
    /// <param name="surplus">Gets the nodes that are too many; null if there are none.</param>
    public NodeGroup(IReadOnlyList<RunningNode> nodes, EmbeddedSize? size, SurplusNodes? surplus)
    {
        (_size, _surplus) = (size, surplus);
        Nodes = [.. nodes.Take(size?.Wanted ?? nodes.Count)];
        foreach (var node in nodes.Skip(Nodes.Count))
            surplus!.Add(node);
        Lost = Task.WhenAny(nodes.Select(async node => (node.Name, await node.Lost))).Unwrap();
    }

    /// <summary>The nodes that stay.</summary>
    public IReadOnlyList<RunningNode> Nodes { get; }

    /// <summary>Completes with the first node that cannot go on, and the reason.</summary>
    public Task<(string Node, string Reason)> Lost { get; }

    private List<RunningNode> All => [.. Nodes, .. _surplus?.Running ?? []];

    /// <summary>Fails as soon as one host fails, because the others may wait for it.</summary>
    public async Task StartAsync()
    {
        await foreach (var started in Task.WhenEach(All.Select(node => node.StartAsync())))
            await started;
    }

    /// <summary>Brings an embedded cluster to the size that <c>--nodes</c> asks for.</summary>
    public async Task ResizeAsync(string directory, TextWriter errors, CancellationToken cancellationToken)
    {
        if (_size is { WantedAgainFrom: { } first })
            await ActivateAsync(Nodes.Skip(first - 1), directory, errors, cancellationToken);
        if (_surplus is not null)
            await _surplus.RemoveAsync(Nodes[0].Topology, cancellationToken);
    }

    public Task StopAsync() => Task.WhenAll(All.Select(node => node.StopAsync()));

    /// <summary>
    /// Rounds are counted instead of time, so that a process that is suspended meanwhile does not end for that.
    /// </summary>
    /// <exception cref="TimeoutException">A host did not come to rest within <see cref="RestTime"/>.</exception>
    public async Task GiveUpAsync()
    {
        var resting = Task.WhenAll(All.Select(node => Task.Run(node.GiveUpAsync)));
        for (var round = 0; await Task.WhenAny(resting, Task.Delay(Round)) != resting; round++)
        {
            if (round >= RestTime / Round)
                throw new TimeoutException($"its silo did not stop within {RestTime.TotalSeconds} s");
        }

        await resting;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in All)
            await node.DisposeAsync();
    }

    /// <summary>Nodes that an earlier, smaller <c>--nodes</c> told to leave take their share again.</summary>
    private async Task ActivateAsync(
        IEnumerable<RunningNode> nodes,
        string directory,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var removed = new List<string>();
            foreach (var node in nodes)
            {
                if (node.Topology.IsRemoved)
                    removed.Add(node.Name);
                else
                    await Nodes[0].Topology.ActivateAsync(node.Name, cancellationToken);
            }

            if (removed.Count > 0)
            {
                // An earlier process was killed between the end of the removal and its note of it.
                EmbeddedSize.NoteRemoved(directory, removed);
                await errors.WriteLineAsync(
                    Notice.Warning(
                        $"no longer in the cluster: {string.Join(", ", removed)}. "
                            + "Start graindb again, and it begins anew"
                    ),
                    CancellationToken.None
                );
            }

            EmbeddedSize.KeepAll(directory);
        }
        catch (GrainDbException exception)
        {
            await errors.WriteLineAsync(
                Notice.Warning($"not all nodes take ranges; the next start tries again: {exception.Message}"),
                CancellationToken.None
            );
        }
    }
}
