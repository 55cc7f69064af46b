using System.Text;
using GrainDb.Histories;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Transactions;

namespace GrainDb.Simulation.Clients;

/// <summary>
/// Reads the newest page of the histories of keys, mostly of those that a transaction has just written. A page must
/// have every write that was acknowledged before it was asked for, and no gap.
/// </summary>
internal sealed class HistoryReader
{
    private const int PageVersions = 8;
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMilliseconds(800);

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProcess _process;
    private readonly NodeClock _clock;
    private readonly Random _random;
    private readonly List<(string Key, long Invoked, List<Timestamp> Versions)> _pages = [];

    public HistoryReader(SimulatedCluster cluster)
    {
        _cluster = cluster;
        _random = cluster.World.NewRandom("historian");
        _process = new SimulatedProcess(cluster.World, "historian", _random);
        _clock = new NodeClock(_process, new(), _random);
        cluster.Network.Attach(_process);
        _process.Start(WorkAsync);
    }

    /// <param name="versions">All versions of each key in the end.</param>
    public IEnumerable<string> Judge(IReadOnlyDictionary<string, IReadOnlyList<KeyVersion>> versions)
    {
        var acknowledged = new AcknowledgedWrites(_cluster);
        foreach (var (key, invoked, page) in _pages)
        {
            var (newest, wanted) = (page.FirstOrDefault(), acknowledged.NewestBefore(key, invoked));
            if (newest < wanted)
                yield return $"histories: version {wanted} of {key} was acknowledged, and a page ends at {newest}";
            var there = versions[key].Select(version => version.Version).Where(version => version <= newest);
            if (!page.SequenceEqual(there.OrderDescending().Take(PageVersions)))
                yield return $"histories: {string.Join(' ', page)} are not the versions of {key} up to {newest}";
        }
    }

    private async Task WorkAsync()
    {
        while (_cluster.AreClientsWorking)
        {
            await Task.Delay(_cluster.Profile.ThinkTime * (2 * _random.NextDouble()), _clock);
            var keys =
                _cluster.Data.Recorder.Finished is [.., { Written.Count: > 0 } last] && _random.Next(4) != 0
                    ? last.Written
                    : _cluster.Data.Keys;
            if (keys.Count > 0)
                await ReadAsync(keys.ElementAt(_random.Next(keys.Count)));
        }
    }

    private async Task ReadAsync(string key)
    {
        var bytes = Encoding.UTF8.GetBytes(key);
        var range = _cluster.Data.RangeOf(key);
        var node =
            range.Director.Placed is { } placed && _random.Next(8) != 0
                ? placed
                : _cluster.Machines[_random.Next(_cluster.Machines.Length)];
        var invoked = _cluster.World.Now;
        var answer = await _cluster.Network.CallAsync(
            _process,
            node.Name,
            $"history of {key}",
            () =>
                node
                    .Program.LeaderOf(range.Id)
                    .HistoryAsync(new RangeHistory(bytes, range.Descriptor.Generation) { Limit = PageVersions }),
            CallTimeout,
            mayRepeat: false
        );
        if (answer is { Failure: null })
            _pages.Add((key, invoked, [.. answer.Versions.Select(item => item.Version)]));
    }
}
