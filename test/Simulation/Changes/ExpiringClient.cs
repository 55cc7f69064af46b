using System.Text;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Changes;

/// <summary>
/// Writes keys beside those of the other clients: with a short time to live, keeping their expiry, without one, and as
/// deletes. It does not care what becomes of a write. <see cref="FeedJudge"/> judges the versions that are there.
/// </summary>
internal sealed class ExpiringClient
{
    /// <summary>The value of a put that keeps the expiry.</summary>
    public const string Keeps = "keeps";

    private const int KeysPerWrite = 4;
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMilliseconds(300);

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProcess _process;
    private readonly NodeClock _clock;
    private readonly Random _random;

    public ExpiringClient(SimulatedCluster cluster)
    {
        _cluster = cluster;
        _random = cluster.World.NewRandom("expiring");
        _process = new SimulatedProcess(cluster.World, "expiring", _random);
        _clock = new NodeClock(_process, new(), _random);
        cluster.Network.Attach(_process);
        _process.Start(WorkAsync);
    }

    private async Task WorkAsync()
    {
        while (_cluster.AreClientsWorking)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(_random.Next(1, 150)), _clock);
            if (_cluster.Data.Keys.Count > 0 && _cluster.AreClientsWorking)
                await WriteAsync(_cluster.Data.Keys.ElementAt(_random.Next(Math.Min(_cluster.Data.Keys.Count, 8))));
        }
    }

    private async Task WriteAsync(string neighbour)
    {
        var timeToLive = TimeSpan.FromMilliseconds(_random.Next(20, 900));
        KeyWrite[] writes =
        [
            .. Enumerable.Range(0, KeysPerWrite).Select(number => Draw($"{neighbour}~{number}", timeToLive)),
        ];
        var range = _cluster.Data.RangeOf(neighbour);
        var node = range.Director.Placed ?? _cluster.Machines[_random.Next(_cluster.Machines.Length)];
        await _cluster.Network.CallAsync(
            _process,
            node.Name,
            $"expiring keys beside {neighbour}",
            () => node.Program.LeaderOf(range.Id).WriteAsync(new RangeWrite(writes, range.Descriptor.Generation)),
            CallTimeout,
            mayRepeat: false
        );
    }

    private KeyWrite Draw(string key, TimeSpan timeToLive)
    {
        _cluster.Data.ExpiringKeys.Add(key);
        var put = new KeyWrite(Encoding.UTF8.GetBytes(key), WriteKind.Put, "v"u8.ToArray(), "", default, null);
        return _random.Next(8) switch
        {
            0 => put,
            1 => put with { Kind = WriteKind.Delete, Value = default },
            2 or 3 => put with { KeepsExpiry = true, Value = Encoding.UTF8.GetBytes(Keeps) },
            _ => put with { TimeToLive = timeToLive },
        };
    }
}
