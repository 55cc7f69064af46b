using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Eventual;

/// <summary>
/// Follows a scenario again and again, or moves replicas and loses disks by chance. The first node has the catalog's
/// only replica, so it keeps its disk.
/// </summary>
internal sealed class EventualScenarios(
    SimulatedCluster cluster,
    EventualKeyspace keyspace,
    EventualHistory history,
    EventualClient client
)
{
    private readonly EventualProfile _profile = cluster.Profile.Eventual!;
    private readonly Random _random = cluster.World.NewRandom("course");
    private readonly SpoiledBlocks _blocks = new(cluster);

    public int LostDisks { get; private set; }

    public int LostJournals { get; private set; }

    private RangeDescriptor Row => keyspace.Partitions[0];

    /// <summary>A hint is one copy of what it has counted for. With two disks lost there may be none.</summary>
    private bool MayLoseDisk =>
        keyspace is { IsWhole: true, IsMoving: false }
        && (!_profile.Sloppy || LostDisks + LostJournals == 0)
        && (_profile.Regions == 1 || DiskTroubles.IsEveryVoterSound(cluster, RangeId.Meta))
        && cluster.Machines.All(node => node.Absence is null);

    /// <summary>The removal is tried again if the troubles have let the change of the catalog fail.</summary>
    private bool IsRemovalDue =>
        _profile.Scenario == EventualScenario.RemovedRegions
        && cluster.World.Elapsed - cluster.TroublesBegan > EventualProfile.Duration / 6
        && cluster.Catalog.FindKeyspace(EventualKeyspace.Name)!.Keyspace.Regions!.Copies.Count == _profile.Regions;

    public void Run()
    {
        Array.ForEach(cluster.Names[1..], SetClock);
        while (!cluster.HasFailed && cluster.World.Elapsed - cluster.TroublesBegan < EventualProfile.Duration)
        {
            Wait(100, 600);
            if (IsRemovalDue)
                RemoveRegions();
            else if (_profile.IsByChance)
                ByChance();
            else if (Until(() => keyspace is { IsWhole: true, IsMoving: false }))
                Follow([.. Row.Nodes.OrderBy(_ => _random.Next())]);
        }
    }

    private void Follow(string[] members)
    {
        Action<string[]>? scenario = _profile.Scenario switch
        {
            EventualScenario.LostWitness => LostWitness,
            EventualScenario.LostCoordinator => LostCoordinator,
            EventualScenario.LostHints => LostHints,
            EventualScenario.CutOffMove => CutOffMove,
            EventualScenario.LeavingWriter => LeavingWriter,
            EventualScenario.ReturningDirectory => ReturningDirectory,
            EventualScenario.Forgetting => Forgetting,
            EventualScenario.Apart => Apart,
            EventualScenario.PowerLoss => PowerLoss,
            _ => null,
        };
        scenario?.Invoke(members);
        cluster.Network.Heal();
    }

    private void ByChance()
    {
        var row = cluster.Any(keyspace.Partitions);
        var node = cluster.Any(row.Nodes);
        if (_profile is { Rounds: true, Regions: 1, Policy: ConflictPolicy.Siblings or ConflictPolicy.LastWriterWins })
            PutAndDelete(node);
        switch (_random.Next(8))
        {
            case 0 when _profile.LosesDisks:
                LoseDisk(node);
                break;
            case 1 when _profile.Moves:
                Move(row, node);
                break;
            case 2 or 3 when node != cluster.Names[0]:
                SetClock(node);
                break;
            case 4 or 5 when _profile.Regions > 1:
                CutRegion(cluster.MachineOf(node).Region);
                break;
            case 6 or 7:
                cluster.Begin(cluster[cluster.Any(cluster.Names)], async there =>
                {
                    await (there.Node.Partitions.Hints.Store?.AgeAsync() ?? Task.CompletedTask);
                    there.Node.Partitions.Hints.Store?.Checkpoint(CancellationToken.None);
                });
                break;
        }
    }

    private void SetClock(string node)
    {
        var offset = _profile.WallOffset * ((2 * _random.NextDouble()) - 1);
        cluster.MachineOf(node).Clocks.WallOffset = offset;
        cluster.World.Trace.Write(cluster.World, null, $"the clock of {node} is now wrong by {offset}");
    }

    /// <summary>The nodes notice the cut after a while.</summary>
    private void CutRegion(string region)
    {
        CutOff([.. cluster.Names.Where(name => cluster.MachineOf(name).Region == region)]);
        Wait(0, 700);
        cluster.Members.Separate(region);
        Wait(500, 3000);
        cluster.Network.Heal();
        cluster.Members.Separate(region: null);
    }

    /// <summary>
    /// A majority of the replicas that stay misses writes. Comparisons fail for a while, so that only the move itself
    /// can keep reads from missing those writes.
    /// </summary>
    private void RemoveRegions()
    {
        var all = Enumerable.Range(0, _profile.Regions).ToList();
        if (history.LeavingRegions.Count == 0)
            history.LeavingRegions.UnionWith(all.OrderBy(_ => _random.Next()).Take(_random.Next(1, all.Count)));
        string[] staying = [.. all.Except(history.LeavingRegions).Select(RegionLayout.NameOf)];
        var key = _profile.Policy is ConflictPolicy.Siblings or ConflictPolicy.LastWriterWins ? client.NewKey() : null;
        var row = keyspace.PartitionOf(key ?? EventualClient.Keys[0]);
        var stays = row
            .Nodes.OrderBy(_ => _random.Next())
            .ToLookup(name => staying.Contains(cluster.MachineOf(name).Region));
        string[] behind = [.. stays[true].Take((stays[true].Count() / 2) + 1)];
        var leaving = stays[false].First();

        CutOff(behind);
        cluster.Network.Drops = message => message.Content is ExchangeRequest;
        if (key is not null)
            Await(() => client.PutAsync(key, leaving, EventualLevel.Quorum));
        Wait(200, 600);
        cluster.Network.Heal();
        cluster.Begin(cluster[cluster.Any(cluster.Names)], node =>
            node.Catalog.UpdateAsync(view => [WithRegions(view, staying)], CancellationToken.None)
        );
        cluster.Until(
            () => cluster[behind[0]].Catalog.Current?.FindRange(row.Id) is { } known && known.On(leaving) is null,
            TimeSpan.FromSeconds(_random.Next(2, 5))
        );
        CutOff(behind);
        if (key is not null)
            Await(() => client.ReadAsync(key, behind[0], EventualLevel.Quorum));
        Wait(0, 500);
        cluster.Network.Heal();
        cluster.Network.Drops = null;
    }

    private static MetaChange WithRegions(CatalogSnapshot view, string[] regions) =>
        MetaChange.Put(
            view.FindKeyspace(EventualKeyspace.Name)!.Keyspace with
            {
                Regions = new() { Copies = regions },
            },
            KeyspaceState.Active
        );

    private void LostWitness(string[] members)
    {
        CutOff(members[1]);
        Wait(300, 800);
        LoseDisk(members[0]);
        cluster.Network.Heal();
        CutOff(members[2]);
        Wait(1000, 3000);
    }

    private void LostCoordinator(string[] members)
    {
        CutOff(members[1..]);
        Wait(1000, 3000);
        LoseDisk(members[0]);
    }

    private void LostHints(string[] members)
    {
        var (away, coordinator, next, key) = (members[0], members[1], members[2], client.NewKey());
        var bytes = Encoding.UTF8.GetBytes(key);
        CutOff(away);
        Await(() => client.PutAsync(key, coordinator, EventualLevel.Quorum));
        Wait(1500, 2000);
        cluster.Network.Heal();
        CutOff(next);
        var replica = cluster[away].Node.Replicas.Eventual.FindOpen(Row.Id)!;
        cluster.Expect(
            Until(() => !EventualKeyspace.StateOf(replica, Row, bytes).IsEmpty),
            $"no comparison brings {key} to {away}"
        );

        var succeeded = client.Succeeded;
        Await(() => client.ReadAsync(key, away, EventualLevel.Quorum));
        cluster.Expect(client.Succeeded > succeeded, $"{away} and {coordinator} do not serve a read at quorum");
    }

    private void Apart(string[] members)
    {
        foreach (var from in members)
            Array.ForEach(members, to => cluster.Network.Cut(from, to));
        Wait(2000, 4000);
    }

    private void PowerLoss(string[] members)
    {
        Wait(500, 2000);
        Array.ForEach(members, name => cluster.MachineOf(name).LosePowerAndRestart());
    }

    private void Forgetting(string[] members)
    {
        cluster.Network.HoldsUp = message =>
            TimeSpan.FromMilliseconds(
                message.Content switch
                {
                    MergeRequest when _random.Next(4) == 0 => _random.Next(4000),
                    RoundRequest when _random.Next(12) == 0 => _random.Next(4000),
                    ExchangeRequest => _random.Next(100),
                    _ => 0,
                }
            );
        Array.ForEach(members, PutAndDelete);

        // As an operator can, so that no pause follows a failed comparison.
        cluster[Row.Replicas[0].Node].Node.Partitions.Repair.Request(Row.Id);
    }

    /// <summary>The keys that all clients share are rarely dead for long enough to be forgotten.</summary>
    private void PutAndDelete(string node) =>
        client.Process.Start(async () =>
        {
            var key = client.NewKey();
            await client.PutAsync(key, node, EventualLevel.Quorum);
            await client.Process.PauseUpToAsync(1);
            await client.DeleteAsync(key, node);
        });

    private void CutOffMove(string[] members)
    {
        Move(Row, members[0]);
        if (!Until(() => cluster.Catalog.FindMove(Row.Id) is { Incoming: not null } && keyspace.IsWhole))
            return;
        CutOff(members[..2]);
        Wait(500, 1200);
        cluster.Network.Heal();
        CutOff(members[1]);
        Wait(500, 2000);
    }

    private void LeavingWriter(string[] members)
    {
        var (only, deleted) = (client.NewKey(), client.NewKey());
        Await(() => client.PutAsync(deleted, members[1], EventualLevel.All));
        cluster.Lose(members[0], name => CutOff(name));
        Await(() => client.PutAsync(only, members[0], EventualLevel.One));
        Until(() => cluster.Catalog.Lost.Count > 0);
        Move(Row, members[0]);
        Until(() => Row.On(members[0]) is null);
        cluster.Restart(members[0]);
        cluster.Wait(MemberTable.AnnouncedWithin);
        Await(() => client.DeleteAsync(deleted, members[1]));
        Wait(5000, 6000);
    }

    private void ReturningDirectory(string[] members)
    {
        var (node, key) = (cluster.MachineOf(members[0]), client.NewKey());
        var forgets = _profile.Rounds;
        if (!forgets)
            CutOff(node.Name);
        Await(() => client.PutAsync(key, node.Name, forgets ? EventualLevel.All : EventualLevel.One));
        var earlier = node.Disk;
        LostDisks++; // the one that it has meanwhile
        node.Wipe();
        node.Start();
        cluster.Network.Heal();
        Until(() => keyspace.IsWhole);
        if (forgets)
            Await(() => client.DeleteAsync(key, members[1]));
        Wait(0, 3000);
        Until(() => keyspace.IsWhole);
        node.PutBack(earlier);
        node.Start();
    }

    /// <summary>A node loses its whole disk, or only its journal, or a block of a file.</summary>
    private void LoseDisk(string name)
    {
        if (!MayLoseDisk)
            return;
        var node = cluster.MachineOf(name);
        if (name != cluster.Names[0] && _random.Next(2) == 0)
        {
            LostDisks++;
            node.Wipe();
        }
        else if (_profile.Scenario == EventualScenario.None && node.IsUp && _random.Next(3) > 0)
        {
            LostJournals++;
            _blocks.CrashAndSpoil(node, spared: RangeId.Meta);
        }
        else
        {
            LostJournals++;
            node.HadDamage = true;
            node.LosePower();
            node.Disk.Delete(Path.Combine(node.Settings.DataDirectory, Journal.FileName));
        }

        node.Start();
    }

    /// <summary>Asks for another node of the same region, as the planner does, also during a move.</summary>
    private void Move(RangeDescriptor row, string from)
    {
        var spare = cluster
            .Machines.Skip(_profile.Regions == 1 ? 1 : 0)
            .Where(node => node.Region == cluster.MachineOf(from).Region && row.On(node.Name) is null);
        string[] target = [.. row.Nodes.Select(name => name == from ? cluster.Any(spare).Name : name)];
        cluster.Begin(cluster.Machines[0].Program, node =>
            node.Catalog.UpdateAsync(
                view => OperationRows.RowsOf(view, new(view.FindRange(row.Id)!, target, default), operation: ""),
                CancellationToken.None
            )
        );
    }

    /// <summary>Clients still reach both sides.</summary>
    private void CutOff(params string[] side)
    {
        foreach (var (near, far) in side.SelectMany(_ => cluster.Names.Except(side), (near, far) => (near, far)))
        {
            cluster.Network.Cut(near, far);
            cluster.Network.Cut(far, near);
        }
    }

    private void Await(Func<Task> request)
    {
        Task? running = null;
        client.Process.Start(() => running = request());
        Until(() => running!.IsCompleted);
    }

    private void Wait(int least, int most) => cluster.Wait(TimeSpan.FromMilliseconds(_random.Next(least, most)));

    private bool Until(Func<bool> condition) => cluster.Until(condition, TimeSpan.FromSeconds(10));
}
