using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Routing;

/// <summary>The clocks of the other nodes. Each is read after the caller has asked.</summary>
internal sealed class NodeClocks(INodes nodes, TimeProvider time)
{
    /// <summary>Whoever asks has another way after the largest offset between clocks.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMilliseconds(250);

    /// <summary>A node that is alone in its region has no other way, so it waits for any round trip.</summary>
    private static readonly TimeSpan RemoteAnswerTimeout = TimeSpan.FromSeconds(2);

    private SharedRounds<Timestamp?>? _rounds;
    private SharedRounds<Timestamp?>? _nearRounds;

    /// <summary>
    /// The highest timestamp that another node knows, zero when there is no other; null when one did not answer.
    /// </summary>
    public Task<Timestamp?> ReadAsync() =>
        LazyInitializer.EnsureInitialized(ref _rounds, () => new(nodes.Scheduler, AskAllAsync)).NextAsync();

    /// <summary>
    /// The present by the nearest other nodes, zero when no other is up; null when most of them did not answer.
    /// </summary>
    public Task<Timestamp?> ReadPresentAsync() =>
        LazyInitializer.EnsureInitialized(ref _nearRounds, () => new(nodes.Scheduler, AskNearAsync)).NextAsync();

    private async Task<Timestamp?> AskAllAsync()
    {
        // Silent nodes of other regions may only be cut off, and go on committing. One alone is no majority of three
        // replicas.
        var health = nodes.Health;
        if (health.IsAnyCutOff || health.Nodes.Values.Count(other => other is { IsRemote: true, IsUp: false }) > 1)
            return null;
        var others = health.Up.Where(name => name != nodes.Self).Select(name => AskAsync(name, AnswerTimeout)).ToList();
        var clocks = Array.ConvertAll(await Task.WhenAll(others), answer => answer?.Newest ?? Timestamp.Zero);
        return clocks.Contains(Timestamp.Zero) ? null : clocks.DefaultIfEmpty().Max();
    }

    private async Task<Timestamp?> AskNearAsync()
    {
        var health = nodes.Health;
        var others = health.Up.Where(name => name != nodes.Self).ToLookup(name => health[name].IsRemote);
        var (names, timeout) = others.Contains(false)
            ? (others[false], AnswerTimeout)
            : (others[true], RemoteAnswerTimeout);
        return await HighestOfMostAsync([
            .. names.Select(async name =>
                await AskAsync(name, timeout) is { } answer ? PresentOf(answer) : (Timestamp?)null
            ),
        ]);
    }

    /// <summary>
    /// Returns the highest time as soon as more than half of the nodes have answered. Exactly half are enough only when
    /// the others have failed to answer, because a single answer may come from a node that was frozen too.
    /// </summary>
    internal static async Task<Timestamp?> HighestOfMostAsync(List<Task<Timestamp?>> waiting)
    {
        var (asked, answered, highest) = (waiting.Count, 0, Timestamp.Zero);
        while (waiting.Count > 0 && answered * 2 <= asked)
        {
            var ended = await Task.WhenAny(waiting);
            waiting.Remove(ended);
            if (await ended is { } present)
                (answered, highest) = (answered + 1, Timestamp.Later(highest, present));
        }

        return answered * 2 < asked ? null : highest;
    }

    /// <summary>An idle node has drawn no timestamp for a while, so its time counts too.</summary>
    private static Timestamp PresentOf(MetaKnowledge answer) =>
        answer.Clock is { } clock
            ? Timestamp.Later(answer.Newest, Timestamp.FromParts(clock.Timestamps.ToUnixTimeMilliseconds(), 0))
            : answer.Newest;

    /// <returns>Null when it did not answer.</returns>
    private async Task<MetaKnowledge?> AskAsync(string name, TimeSpan timeout)
    {
        try
        {
            return await nodes.GetMetaKnowledgeAsync(name).WaitAsync(timeout, time);
        }
        catch (Exception)
        {
            return null;
        }
    }
}
