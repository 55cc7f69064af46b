using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Messages;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Nodes that an embedded cluster has too many after it was started with a smaller <c>--nodes</c>. One after the other,
/// the last first, they give their ranges away, stop, and are deleted with their files. A process that ends in between
/// leaves the rest to its next start.
/// </summary>
internal sealed class SurplusNodes(EmbeddedOptions options, TextWriter errors, TimeProvider time)
{
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    private readonly Stack<RunningNode> _hosts = new();

    /// <summary>Those that still run.</summary>
    public IReadOnlyCollection<RunningNode> Running => _hosts;

    public void Add(RunningNode node) => _hosts.Push(node);

    /// <summary>Removes them all.</summary>
    /// <param name="topology">Of a node that stays.</param>
    /// <param name="stopping">The process stops, or gives its hosts up.</param>
    public async Task RemoveAsync(IClusterTopology topology, CancellationToken stopping)
    {
        try
        {
            while (_hosts.TryPeek(out var node))
            {
                await node.View.WaitUntilReadyAsync(stopping); // else it could register after it was told to leave
                await LeaveAsync(topology, node.Name, stopping);
                stopping.ThrowIfCancellationRequested();
                EmbeddedSize.NoteRemoved(options.DataDirectory, [node.Name]);
                await node.StopAsync();
                _hosts.Pop();
                await node.DisposeAsync();
                EmbeddedSize.DeleteRemoved(options.DataDirectory);
                await errors.WriteLineAsync(
                    $"graindb: {node.Name} gave its ranges away and is removed",
                    CancellationToken.None
                );
            }
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException || !stopping.IsCancellationRequested)
        {
            await errors.WriteLineAsync(
                Notice.Warning(
                    $"{Settings.Nodes.Option} {options.Nodes}: {_hosts.Count} nodes too many still run: "
                        + $"{exception.Message}"
                ),
                CancellationToken.None
            );
        }
        catch (OperationCanceledException)
        {
            // The next start goes on.
        }
    }

    private async Task LeaveAsync(IClusterTopology topology, string name, CancellationToken stopping)
    {
        OperationView? operation = null;
        while (operation is null)
        {
            try
            {
                operation = await topology.DecommissionAsync(name, stopping);
            }
            catch (GrainDbException exception) when (exception.Failure.Code == Interfaces.Errors.ErrorCode.NodeNotFound)
            {
                return; // an earlier start came so far
            }
            catch (GrainDbException exception)
                when (exception.Failure.Code
                        is Interfaces.Errors.ErrorCode.Unavailable
                            or Interfaces.Errors.ErrorCode.OutcomeUnknown
                )
            {
                await Task.Delay(Round, time, stopping); // the cluster is still starting
            }
        }

        while (operation is { State: OperationState.Running })
        {
            await Task.Delay(Round, time, stopping);
            try
            {
                operation = await topology.GetOperationAsync(operation.Id, stopping);
            }
            catch (GrainDbException exception)
                when (exception.Failure.Code
                        is Interfaces.Errors.ErrorCode.Unavailable
                            or Interfaces.Errors.ErrorCode.OutcomeUnknown
                )
            {
                // The catalog has no leader now.
            }
        }

        if (operation is { State: OperationState.Cancelled })
            throw new GrainDbException(
                Failure.NotApplied(Interfaces.Errors.ErrorCode.Unavailable, $"the removal of {name} was cancelled")
            );
    }
}
