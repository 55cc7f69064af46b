using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Control;

namespace GrainDb.Simulation.Requests;

/// <summary>Follows the keyspace on one node for a while, and then goes on from its position on another.</summary>
internal sealed class FeedClient(ClientProcess process, Timestamp from)
{
    private static readonly TimeSpan Stay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(300);

    private FeedPosition _position = new(from, Delivered: 0, Incarnation: 0);
    private bool _stops;

    public List<FeedChange> Given { get; } = [];

    public Timestamp CompleteUpTo => _position.CompleteUpTo;

    public void Start() =>
        process.Start(async () =>
        {
            while (!_stops)
            {
                var position = _position;
                var visit = await process.CallAsync(process.AnyNode(), "watch", Stay * 2, node =>
                    FollowAsync(node, position)
                );
                Given.AddRange(visit?.Changes ?? []);
                _position = visit?.Position ?? position;
                await process.PauseUpToAsync(0.1);
            }
        });

    public void Stop() => _stops = true;

    private static async ValueTask<Visit> FollowAsync(ControlNode node, FeedPosition position)
    {
        var (budget, changes) = (new TimeBudget(node.Time, Stay), new List<FeedChange>());
        var query = new ChangeFeedQuery(RequestHistory.Keyspace.Name, Prefix: default, position, IsConnected: true);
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

    private sealed record Visit(List<FeedChange> Changes, FeedPosition Position);
}
