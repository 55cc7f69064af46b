using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// The clocks of the other nodes. All who ask while a round is under way share the next one: that reads every clock
/// after they asked, and a node has one round at a time on its way.
/// </summary>
internal sealed class NodeClocks(
    NodeOptions node,
    LiveNodes live,
    RemoteNodes remote,
    IGrainFactory grains,
    TimeProvider time
)
{
    /// <summary>Whoever asks has another way after the largest offset between clocks.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private Task<Timestamp?> _running = Task.FromResult<Timestamp?>(null);
    private Task<Timestamp?>? _next;

    /// <summary>
    /// The highest timestamp that another node knows, zero when there is no other; null when one did not answer.
    /// </summary>
    public Task<Timestamp?> ReadAsync()
    {
        lock (_gate)
        {
            if (_next is not null)
                return _next;
            return _running.IsCompleted ? _running = AskAsync() : _next = AskAfterAsync(_running);
        }
    }

    private async Task<Timestamp?> AskAfterAsync(Task running)
    {
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
            (_running, _next) = (_next!, null);
        return await AskAsync();
    }

    private async Task<Timestamp?> AskAsync()
    {
        // Off the caller's scheduler: the round is shared, and must not wait for one grain's turns.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

        // Silent nodes of other regions may only be cut off, and go on committing. One alone is no majority of three
        // replicas.
        if (
            live.UnreachableRegions.Count > 0
            || remote.All.Count(other => other.Value.Silo is null && live.IsRemote(other.Key)) > 1
        )
            return null;
        var others = live.Names().Where(name => name != node.Name).Select(AskAsync).ToList();
        var clocks = await Task.WhenAll(others);
        return clocks.Contains(Timestamp.Zero) ? null : clocks.DefaultIfEmpty().Max();
    }

    /// <returns>Zero when it did not answer.</returns>
    private async Task<Timestamp> AskAsync(string name)
    {
        try
        {
            return (
                await grains.GetGrain<INodeGrain>(name).GetMetaKnowledgeAsync().WaitAsync(AnswerTimeout, time)
            ).Newest;
        }
        catch (Exception)
        {
            return Timestamp.Zero;
        }
    }
}
