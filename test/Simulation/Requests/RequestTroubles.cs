using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Requests;

/// <summary>Breaks things under the clients, also a majority, and mends everything in the end.</summary>
internal sealed class RequestTroubles(SimulatedCluster cluster, string keyspace = DataKeyspace.Name)
{
    private static readonly TimeSpan LongestAbsence = TimeSpan.FromSeconds(7);

    private readonly HashSet<string> _away = [];
    private readonly DiskTroubles _disks = new(cluster);

    private Random Random => cluster.Random;

    public void Run() => Run(troubles: 10);

    public void Run(int troubles)
    {
        Action<string>[] all =
        [
            node => TakeAway(node, cluster.Kill),
            node => TakeAway(node, name => cluster.MachineOf(name).LosePower()),
            node => TakeAway(node, name => cluster.Cut(name)),
            CutBriefly,
            node => cluster[node].Process.Pause(TimeSpan.FromSeconds(2.5 * Random.NextDouble())),
            SetClock,
            BreakDisk,
            BreakDisk,
            BreakDisk,
            _ => SpoilNetwork(),
            _ => Split(),
            _ => Split(),
            _ => Move(),
        ];

        // Each seed has its own mixture, because a few kinds at a time go deeper than all at once.
        var mixture = Random.GetItems(all, Random.Next(2, all.Length));
        for (var count = 0; count < troubles && !cluster.HasFailed; count++)
        {
            cluster.WaitUpTo(1.2);
            var leader = cluster.Leading(cluster.Any(cluster.Catalog.Ranges).Id);
            var node = Random.Next(2) == 0 && leader is not null ? leader : cluster.Any(cluster.Names);
            if (!_away.Contains(node))
                cluster.Any(mixture)(node);
        }

        cluster.Until(() => _away.Count == 0, LongestAbsence);
        cluster.Mend();
        cluster.Wait(TimeSpan.FromSeconds(1));
    }

    public static void Split(SimulatedCluster cluster, byte[] key) =>
        Splitter.Split(cluster, cluster.Data.Map.Find(key).Id, key);

    private void Split()
    {
        byte[] key = [(byte)('b' + Random.Next(23))];
        Splitter.Split(cluster, cluster.Catalog.FindKeyspace(keyspace)!.Find(key).Id, key);
    }

    private void Move()
    {
        var range = cluster.Any(cluster.Catalog.FindKeyspace(keyspace)!.Ranges).Id;
        string[] target = [.. cluster.Names.OrderBy(_ => Random.Next()).Take(3)];
        cluster.Begin(cluster[cluster.Any(cluster.Names)], node =>
            node.Catalog.UpdateAsync(
                view =>
                    view.Moves.Count > 0 || view.Splits.Any() || view.FindRange(range) is null
                        ? []
                        : OperationRows.RowsOf(view, new(view.FindRange(range)!, target, default), operation: ""),
                CancellationToken.None
            )
        );
    }

    /// <summary>The node restarts later, perhaps after the others have declared it dead.</summary>
    private void TakeAway(string node, Action<string> harm)
    {
        if (_away.Count > cluster.Names.Length / 2)
            return;
        _away.Add(node);
        cluster.Lose(node, harm);
        Later(LongestAbsence, () =>
        {
            _away.Remove(node);
            Reconnect(node);
            cluster.Restart(node);
        });
    }

    private void BreakDisk(string node) => _disks.Make(cluster.Any(DiskTroubles.All), cluster.MachineOf(node));

    private void CutBriefly(string node)
    {
        if (Random.Next(2) == 0)
            cluster.Cut(node, bothWays: Random.Next(2) == 0);
        else
            cluster.Network.Cut(node, cluster.Any(cluster.Names.Where(other => other != node)));
        Later(TimeSpan.FromSeconds(3), () => Reconnect(node));
    }

    /// <summary>Within the largest offset. The hours of an earlier jump stay.</summary>
    private void SetClock(string node)
    {
        var clocks = cluster[node].Machine.Clocks;
        clocks.WallOffset =
            TimeSpan.FromHours(Math.Round(clocks.WallOffset.TotalHours))
            + (Profile.MaxClockOffset * (Random.NextDouble() - 0.5));
    }

    private void SpoilNetwork()
    {
        cluster.Network.Faults = new LinkFaults
        {
            LossShare = 0.03,
            RepeatShare = 0.02,
            LateShare = 0.02,
        };
        Later(TimeSpan.FromSeconds(3), () => cluster.Network.Faults = LinkFaults.Good);
    }

    private void Reconnect(string node)
    {
        foreach (var other in cluster.Names)
        {
            cluster.Network.Mend(node, other);
            cluster.Network.Mend(other, node);
        }
    }

    private void Later(TimeSpan atMost, Action action) =>
        cluster.World.Schedule(atMost * Random.NextDouble(), owner: null, action);
}
