using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Adversaries;

/// <summary>
/// Takes a data directory or a part of it away, on one node or on all, and brings it back. That loses no byte, so it
/// needs no sound copy elsewhere.
/// </summary>
internal sealed class VolumeTroubles
{
    private readonly SimulatedCluster _cluster;
    private readonly Random _random;

    public VolumeTroubles(SimulatedCluster cluster)
    {
        (_cluster, _random) = (cluster, cluster.World.NewRandom("volumes"));
        Later(2500, TakeAway);
    }

    private void TakeAway()
    {
        if (!_cluster.AreThingsBreaking)
            return;
        var nodes = _random.Next(2) == 0 ? _cluster.Machines : _random.GetItems(_cluster.Machines, 1);
        var range = _random.GetItems<RangeId>(
            [.. _cluster.Catalog.Ranges.Select(row => row.Id).OrderBy(id => id.Value)],
            1
        )[0];
        var (part, restarts) = (_random.Next(7), _random.Next(3) == 0);
        foreach (var node in nodes)
        {
            var data = node.Settings.DataDirectory;
            TakeAway(
                node,
                part < 3 ? data
                    : part == 3 ? node.RangesDirectory
                    : NodeStorage.DirectoryOf(data, range)
            );
            if (part >= 3)
                node.HadMissingDirectory = true;
            if (restarts && node.IsUp)
                node.KillAndRestart();
        }

        Later(3000, () =>
        {
            Array.ForEach(nodes, node => node.EndAbsence());
            Later(4000, TakeAway);
        });
    }

    private void TakeAway(Machine node, string directory)
    {
        var kind = (AbsenceKind)_random.Next(directory == node.Settings.DataDirectory ? 4 : 2);

        // No look for the mark can see a copy that is there only for the one call between two looks.
        var leastCalls = kind == AbsenceKind.OldCopy ? 2 : 1;
        var away = node.Absence = new(directory, kind)
        {
            AfterCalls = _random.Next(2) == 0 ? 0 : _random.Next(250),
            ForCalls = _random.Next(4) == 0 ? leastCalls + _random.Next(20) : int.MaxValue,
            EndsHandles = _random.Next(2) == 0,
        };
        if (kind == AbsenceKind.OldCopy)
            away.Below = node.CopyBeforeStart!;
        node.HadDiskError = true;
        node.Trace($"{directory} goes away after {away.AfterCalls} calls, for at most {away.ForCalls}: {kind}");
    }

    private void Later(int mostMilliseconds, Action action) =>
        _cluster.World.Schedule(TimeSpan.FromMilliseconds(_random.Next(mostMilliseconds)), owner: null, action);
}
