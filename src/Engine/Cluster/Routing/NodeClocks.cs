using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Routing;

/// <summary>The clocks of the other nodes. Each is read after the caller has asked.</summary>
internal sealed class NodeClocks(INodes nodes, TimeProvider time)
{
    /// <summary>Whoever asks has another way after the largest offset between clocks.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMilliseconds(250);

    private SharedRounds<Timestamp?>? _rounds;

    /// <summary>
    /// The highest timestamp that another node knows, zero when there is no other; null when one did not answer.
    /// </summary>
    public Task<Timestamp?> ReadAsync() =>
        LazyInitializer.EnsureInitialized(ref _rounds, () => new(nodes.Scheduler, AskAllAsync)).NextAsync();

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
