using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Recovery;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Control;

/// <summary>Jobs whose nodes die. Each must end without further requests, and keep all acknowledged writes.</summary>
internal sealed class JobScenarios(SimulatedCluster cluster)
{
    private readonly ControlKeys _keys = new(cluster);
    private readonly int _factor = cluster.Random.Next(2, 5);
    private int _keyspaces;

    public Action[] Prepare()
    {
        cluster.Create(new() { Name = ControlKeys.Keyspace, ReplicationFactor = _factor });
        _keys.Write(5);
        return [Move, Split, WriteDuringSplit, CreateAndDelete, Recover, MislayReplicas];
    }

    private void Move()
    {
        var range = cluster.Any(_keys.Ranges).Id;
        string[] target = [.. cluster.Names.OrderBy(_ => cluster.Random.Next()).Take(_factor)];
        JobCrashes.During(cluster, () =>
        {
            cluster.Change(view =>
                OperationRows.RowsOf(view, new(view.FindRange(range)!, target, default), operation: "")
            );
            _keys.Write(cluster.Any([0, 20]));
        });
        End();
        cluster.Expect(
            cluster.Catalog.FindRange(range)!.Nodes.ToHashSet().SetEquals(target),
            "a move misses its target"
        );
    }

    private void Split()
    {
        JobCrashes.During(cluster, BeginSplit);
        End();
    }

    private void WriteDuringSplit()
    {
        BeginSplit();
        var failures = _keys.Write(15);
        End();
        cluster.Expect(failures is [], $"a request fails without a fault: {failures.FirstOrDefault()?.Detail}");
    }

    /// <summary>Two nodes change the catalog at once. Nobody repeats a request whose node has died.</summary>
    private void CreateAndDelete()
    {
        string[] names = [$"other{++_keyspaces}", $"other{++_keyspaces}"];
        ForEach(
            (node, name) => node.Node.Control.Keyspaces.CreateAsync(new() { Name = name }, null, CancellationToken.None)
        );
        ForEach((node, name) => node.Node.Control.Keyspaces.DeleteAsync(name, null, CancellationToken.None));

        void ForEach(Func<NodeProcess, string, Task> request)
        {
            JobCrashes.During(cluster, () =>
                Array.ForEach(names, name => cluster.Begin(cluster.Any(cluster.Running), node => request(node, name)))
            );
            End();
        }
    }

    /// <summary>
    /// A range loses its majority while one voter lags, perhaps in a split. Of two or four voters half remain, and one
    /// of these has each acknowledged write. The lost nodes return later, and list the rest.
    /// </summary>
    private void Recover()
    {
        var voters = cluster.Any(_keys.Ranges).Nodes.OrderBy(_ => cluster.Random.Next()).ToArray();
        var request = new RecoveryRequest(voters[..((_factor + 1) / 2)], Keyspace: null);
        if (cluster.Random.Next(2) == 0)
            BeginSplit();
        cluster.WaitUpTo(cluster.Any([0.03, 0.3]));
        cluster.Cut(voters[^1]);
        _keys.Write(cluster.Any([0, 10, 40]));
        foreach (var node in request.LostNodes)
            cluster.Lose(node, cluster.Kill);
        cluster.HealNetwork();
        cluster.Wait(MemberTable.DeclaredDeadAfter);
        JobCrashes.During(cluster, () => cluster.Insist("a recovery", async node =>
            {
                if (
                    await node.Node.Repairs.Recovery.PreviewAsync(request, CancellationToken.None) is
                    { Ranges: [_, ..] } preview
                )
                    await node.Node.Repairs.Recovery.RecoverAsync(request, preview.Plan, CancellationToken.None);
            }));
        var missing = _keys.FindMissing();
        cluster.Expect(_factor == 3 || missing is [], "a recovery loses a write that a remaining voter has");
        foreach (var node in request.LostNodes)
            cluster.Restart(node);
        _keys.Write(10, through: request.LostNodes[0]);
        missing.ForEach(key => _keys.Acknowledged.Remove(key));
        End();
        cluster.Expect(_keys.FindListed().IsSupersetOf(missing), "the lost nodes do not list a lost write");
    }

    /// <summary>Half of the voters or more start without their replicas, and later with them again.</summary>
    private void MislayReplicas()
    {
        End(); // the range is led
        var range = cluster.Any(_keys.Ranges);
        var mislaid = range.Nodes.TakeLast((_factor + 1) / 2).Select(cluster.MachineOf).ToList();
        mislaid.ForEach(node => node.Kill());
        foreach (var node in mislaid)
        {
            Rename(node, $"{range.Id}", "mislaid");
            cluster.WaitUpTo(1);
        }

        cluster.Wait(TimeSpan.FromSeconds(10));
        mislaid.ForEach(node => Rename(node, "mislaid", $"{range.Id}"));
        End();

        static void Rename(Machine node, string from, string to)
        {
            node.Kill();
            node.HadDamage = true;
            node.Disk.Rename(Path.Combine(node.RangesDirectory, from), Path.Combine(node.RangesDirectory, to));
            node.Start();
        }
    }

    private void BeginSplit()
    {
        var key = _keys.NewKey();
        var range = _keys.Ranges.First(range => range.Contains(key)).Id;
        cluster.Insist("a read", node => ControlKeys.GetAsync(node, key));
        Splitter.Split(cluster, range, key);
    }

    private void End()
    {
        cluster.AwaitJobs();
        cluster.Expect(_keys.FindMissing() is [], "an acknowledged write is gone");
    }
}
