using System.Collections.Concurrent;
using GrainDb.Engine.Time;
using GrainDb.Membership.Files;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Wire;
using Microsoft.Extensions.Logging;

namespace GrainDb.Membership;

/// <summary>
/// A node's way to the leader of the membership group, which may be the node itself. The node sends heartbeats to the
/// leader without pause. The answer tells it at once when the table changes. While it has no
/// leader, it sends heartbeats to all nodes of its region and all addresses of <c>--join</c>.
/// </summary>
/// <param name="newHeartbeat">Makes a heartbeat for an answer at once, with the address book.</param>
/// <param name="seeds">The addresses of <c>--join</c>.</param>
/// <param name="addresses">Takes what others know.</param>
/// <param name="shutOut">Takes the removed nodes that the leader names.</param>
/// <param name="anyNode">
/// The same for a seed. It takes whichever node answers there, because nodes may have swapped their hosts.
/// </param>
internal sealed class LeaderLink(
    Func<Heartbeat> newHeartbeat,
    IReadOnlyList<string> seeds,
    AddressBook addresses,
    ShutOutNodes shutOut,
    ClusterClient client,
    ClusterClient anyNode,
    TimeProvider time,
    ILogger logger
)
{
    private static readonly TimeSpan SearchInterval = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan QuietSearch = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ComplaintInterval = TimeSpan.FromMinutes(1);

    /// <summary>
    /// A leader answers a heartbeat within half a second. After twice as long a voter need not hold back its campaign.
    /// </summary>
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, string> _problems = new(StringComparer.Ordinal);
    private volatile Found? _leader;

    /// <summary>
    /// Gets the table's version after each answer of the leader. The newest silo of the process sets it.
    /// </summary>
    public Action<int>? Heard { get; set; }

    public bool IsLeaderKnown => _leader is { } leader && time.GetElapsedTime(leader.At) < Fresh;

    /// <summary>Whether this node has no leader, and another one refuses it because it was removed.</summary>
    public bool IsShutOut => _leader is null && _problems.Any(problem => problem.Value == ClusterClient.ShutOut);

    /// <summary>
    /// Ends only with the process. Without heartbeats every silo of this node would be declared dead.
    /// </summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        string? announced = null;
        while (true)
        {
            using var lost = new CancellationTokenSource();
            try
            {
                var leader = await SearchAsync(stopping);
                if (announced != leader.Node)
                    MembershipLog.Leader(logger, announced = leader.Node);
                for (
                    var found = leader;
                    found is not null;
                    found = await HeartbeatAsync(client, found.Address, found, stopping)
                )
                {
                    _leader = found with { Lost = lost.Token };
                    Heard?.Invoke(found.Version);
                }
            }
            catch (Exception exception) when (!stopping.IsCancellationRequested)
            {
                MembershipLog.HeartbeatFailed(logger, exception);
                await Task.Delay(SearchInterval, time, stopping);
            }

            _leader = null;
            await lost.CancelAsync();
        }
    }

    /// <summary>Asks the leader, and its successor if it is lost meanwhile. The request must bear repeating.</summary>
    /// <returns>Null if no leader has answered in time. The request may have been carried out.</returns>
    public async Task<TAnswer?> AskAsync<TRequest, TAnswer>(
        Call<TRequest, TAnswer> call,
        TRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
        where TAnswer : class
    {
        var budget = new TimeBudget(time, timeout);
        do
        {
            if (
                _leader is { } leader
                && (
                    await client.TryAsync(leader.Address, call, request, leader.Lost).WaitAsync(cancellationToken)
                ).Answer
                    is { } answer
            )
                return answer;
        } while (await budget.TryPauseAsync(RetryPause, cancellationToken));
        return null;
    }

    /// <summary>A silent address does not delay the heartbeats to others.</summary>
    private async Task<Found> SearchAsync(CancellationToken stopping)
    {
        var asking = new Dictionary<(ClusterClient By, string Address), Task<Found?>>();
        var untilComplaint = new TimeBudget(time, QuietSearch);
        _problems.Clear();
        while (true)
        {
            foreach (
                var (by, address) in addresses
                    .InRegion.Select(entry => (client, entry.Address))
                    .Concat(seeds.Select(seed => (addresses.BoundAt(seed).Count > 0 ? anyNode : client, seed)))
                    .Where(way => !asking.ContainsKey(way))
            )
                asking.Add((by, address), HeartbeatAsync(by, address, null, stopping));
            var pause = Task.Delay(SearchInterval, time, stopping);
            while (asking.Count > 0 && await Task.WhenAny([pause, .. asking.Values]) != pause)
            {
                var done = asking.First(pair => pair.Value.IsCompleted);
                asking.Remove(done.Key);
                if (await done.Value is { } leader)
                    return leader;
            }

            await pause;
            if (untilComplaint.IsOver)
            {
                untilComplaint = new TimeBudget(time, ComplaintInterval);
                MembershipLog.NoLeader(
                    logger,
                    string.Join(
                        "; ",
                        _problems
                            .OrderBy(problem => problem.Key, StringComparer.Ordinal)
                            .Select(problem => $"{problem.Key}: {problem.Value}")
                    )
                );
            }
        }
    }

    /// <param name="by">The way.</param>
    /// <param name="address">The receiver.</param>
    /// <param name="last">Its last answer as the leader; null during a search.</param>
    /// <param name="stopping">The process ends.</param>
    /// <returns>Null unless the leader has answered.</returns>
    private async Task<Found?> HeartbeatAsync(ClusterClient by, string address, Found? last, CancellationToken stopping)
    {
        var heartbeat = newHeartbeat();
        if (last is not null)
            heartbeat = heartbeat with
            {
                KnownVersion = last.Version,
                Addresses = last.HasSameAddresses ? null : heartbeat.Addresses,
            };
        var (answer, problem) = await by.TryAsync(address, Calls.Heartbeat, heartbeat, stopping);
        _problems[address] =
            answer is null ? problem
            : addresses.IsRemote(answer.Sender.Region)
                ? $"node {answer.Sender.Node} is in region {answer.Sender.Region}"
            : $"node {answer.Sender.Node} responds";
        if (answer?.Addresses is { } known)
            addresses.Merge(known);
        if (answer?.ShutOut is { } removals)
        {
            shutOut.Entries = removals;
            addresses.Forget(removals.Where(removal => removal.Incarnation != heartbeat.Sender.Incarnation));
        }

        return answer is { Version: { } version }
            ? new Found(
                answer.Sender.Node,
                answer.Sender.Address,
                version,
                answer.Addresses is null,
                time.GetTimestamp()
            )
            : null;
    }

    private sealed record Found(string Node, string Address, int Version, bool HasSameAddresses, long At)
    {
        /// <summary>Cancelled when a heartbeat to this leader has failed.</summary>
        public CancellationToken Lost { get; init; }
    }
}
