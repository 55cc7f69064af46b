using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Routing;

/// <summary>
/// The clocks of the other nodes. All who ask while a round is under way share the next one: that reads every clock
/// after they asked, and a node has one round at a time on its way.
/// </summary>
internal sealed class NodeClocks(INodes nodes, TimeProvider time)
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

            // Off the caller's scheduler: a round is shared, and must not wait for one grain's turns.
            return _running.IsCompleted
                ? _running = nodes.Scheduler.RunAsync(AskAllAsync).Unwrap()
                : _next = AskAfter(_running);
        }
    }

    private Task<Timestamp?> AskAfter(Task running) =>
        nodes
            .Scheduler.RunAsync(async () =>
            {
                await running.Quietly();
                lock (_gate)
                    (_running, _next) = (_next!, null);
                return await AskAllAsync();
            })
            .Unwrap();

    private async Task<Timestamp?> AskAllAsync()
    {
        // Silent nodes of other regions may only be cut off, and go on committing. One alone is no majority of three
        // replicas.
        var health = nodes.Health;
        if (health.IsAnyCutOff || health.Nodes.Values.Count(other => other is { IsRemote: true, IsUp: false }) > 1)
            return null;
        var others = health.Up.Where(name => name != nodes.Self).Select(AskAsync).ToList();
        var clocks = await Task.WhenAll(others);
        return clocks.Contains(Timestamp.Zero) ? null : clocks.DefaultIfEmpty().Max();
    }

    /// <returns>Zero when it did not answer.</returns>
    private async Task<Timestamp> AskAsync(string name)
    {
        try
        {
            return (await nodes.GetMetaKnowledgeAsync(name).WaitAsync(AnswerTimeout, time)).Newest;
        }
        catch (Exception)
        {
            return Timestamp.Zero;
        }
    }
}
