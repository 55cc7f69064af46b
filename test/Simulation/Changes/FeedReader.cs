using System.Text;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Changes;

/// <summary>
/// Follows the clients' keyspace on one node for a while, and then on another. Now and then it goes on from an earlier
/// position, as one does that was lost: what comes again must have the same position.
/// </summary>
internal sealed class FeedReader(SimulatedCluster cluster, int number)
{
    private static readonly TimeSpan Stay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(300);

    private readonly ClientProcess _process = new(cluster, $"feed{number}");
    private readonly Dictionary<FeedPosition, FeedChange> _given = [];
    private bool _stops;

    /// <summary>Everything at or below it was given.</summary>
    public Timestamp CompleteUpTo { get; private set; }

    /// <summary>What was given, once each.</summary>
    public IReadOnlyCollection<FeedChange> Given => _given.Values;

    public void Start() => _process.Start(RunAsync);

    public void Stop() => _stops = true;

    private static async ValueTask<Visit> FollowAsync(NodeProcess node, FeedPosition position)
    {
        var (budget, changes) = (new TimeBudget(node.Time, Stay), new List<FeedChange>());
        var query = new ChangeFeedQuery(DataKeyspace.Name, Prefix: default, position, IsConnected: true);
        await using var stream = (await node.Requests.Feeds.OpenAsync(query, Stay, CancellationToken.None)).Stream;
        while (stream is not null && !budget.IsOver)
        {
            var batch = await stream.NextAsync(Wait, CancellationToken.None);
            changes.AddRange(batch.Changes);
            position = batch.Position;
            if (batch.End is not null)
                break;
        }

        return new(changes, position);
    }

    private async Task RunAsync()
    {
        var position = new FeedPosition(cluster.Data.Map.Keyspace.CreatedAt, Delivered: 0, Incarnation: 0);
        FeedChange? last = null;
        for (; !_stops; await _process.PauseUpToAsync(0.1))
        {
            var from = position;
            if (
                await _process.CallAsync(_process.AnyNode(), "watch", Stay * 3, node => FollowAsync(node, from))
                is not { } visit
            )
                continue;
            foreach (var change in visit.Changes)
            {
                Note(change, last);
                last = change;
            }

            position = visit.Position;
            CompleteUpTo = Timestamp.Later(CompleteUpTo, position.CompleteUpTo);
            if (visit.Changes.Count > 0 && _process.Random.Next(3) == 0)
            {
                last = _process.Any([.. visit.Changes]);
                position = last.Value.Position;
            }
        }
    }

    private void Note(FeedChange change, FeedChange? last)
    {
        if (
            last is { } before
            && (change.Version, !change.IsExpiry, 0).CompareTo(
                (before.Version, !before.IsExpiry, before.Key.Span.SequenceCompareTo(change.Key.Span))
            ) <= 0
        )
            cluster.World.Fail($"feed: {Describe(change)} comes behind {Describe(before)}");
        if (
            !_given.TryAdd(change.Position, change)
            && _given[change.Position] is var again
            && (again.Version != change.Version || !again.Key.Span.SequenceEqual(change.Key.Span))
        )
            cluster.World.Fail($"feed: {change.Position} was {Describe(again)}, and is {Describe(change)}");
    }

    private static string Describe(FeedChange change) =>
        $"{Encoding.UTF8.GetString(change.Key.Span)} at {change.Version}";

    private sealed record Visit(List<FeedChange> Changes, FeedPosition Position);
}
