using System.Text;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Tests;

/// <summary>An eventual keyspace that nobody uses. Its nodes have no space for hints.</summary>
public sealed class IdlePartitionsTests : IDisposable
{
    private const string Name = "sessions";
    private const string Value = "the secret of a session";

    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(8);

    private readonly SimulatedCluster _cluster = new(
        new(seed: 1, Trace.None),
        new EventualProfile { Rounds = true, HintBounds = (2, TimeSpan.FromHours(1)) }.ToCluster() with
        {
            UnloadIdleAfter = Idle,
        }
    );

    public IdlePartitionsTests()
    {
        _cluster.Create(
            new KeyspaceDescriptor
            {
                Name = Name,
                Family = KeyspaceFamily.Eventual,
                Partitioning = KeyspacePartitioning.Hash,
                Partitions = 4,
                ReplicationFactor = 3,
                Conflict = ConflictPolicy.Siblings,
            }
        );
        _cluster.RefreshViews();
    }

    private int Loaded => _cluster.Running.Sum(node => node.Node.Replicas.Eventual.Open.Count());

    private int EverOpened =>
        _cluster.Running.Sum(node =>
            node.Storage.Replicas.Values.Count(entry => entry is { IsEventual: true, IsOpened: true })
        );

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void Restarts_open_only_the_partitions_that_have_keys()
    {
        Put("k", timeToLive: null, EventualLevel.All);

        foreach (var name in _cluster.Names)
        {
            _cluster.Kill(name);
            _cluster.Restart(name);
            _cluster.Wait(TimeSpan.FromSeconds(5));
        }

        Assert.Equal(3, EverOpened);
        Assert.Empty(_cluster.World.Failures);
    }

    [Fact]
    public void A_replica_that_was_never_opened_gets_the_keys_that_it_has_missed_without_hints()
    {
        var away = HolderOf("k");
        _cluster.Kill(away.Name);
        Put("k", timeToLive: null, EventualLevel.Quorum);
        AwaitIdle(SimulatedCluster.EndsWithin);
        Assert.All(_cluster.Running, node => Assert.Equal(0, node.Node.Partitions.Hints.Store!.Count));
        Assert.False(HasValue(away));

        away.Start();

        Assert.True(_cluster.Until(() => Loaded == 3, SimulatedCluster.EndsWithin));
        AwaitIdle(SimulatedCluster.EndsWithin);
        Assert.True(HasValue(away));
        Assert.Empty(_cluster.World.Failures);
    }

    [Fact]
    public void Values_that_expire_out_of_memory_leave_the_disks_and_their_partitions_stay_idle_afterwards()
    {
        var timeToLive = 4 * Idle;
        for (var key = 0; key < 12; key++)
            Put($"k{key}", timeToLive, EventualLevel.All);
        AwaitIdle(2 * Idle);
        Assert.False(_cluster.Until(() => Loaded > 0, Idle));
        Assert.InRange(_cluster.Machines.Count(HasValue), 3, _cluster.Machines.Length);

        _cluster.Wait(timeToLive + TimeSpan.FromSeconds(40));

        Assert.DoesNotContain(_cluster.Machines, HasValue);
        Assert.Equal(0, Loaded);
        Assert.Empty(_cluster.World.Failures);
    }

    private static bool HasValue(Machine machine) =>
        machine
            .Disk.ListDirectories(machine.RangesDirectory)
            .Select(range => Path.Combine(machine.RangesDirectory, range))
            .SelectMany(machine.Disk.ListFiles, Path.Combine)
            .Any(file => machine.Disk.ReadAll(file).AsSpan().IndexOf(Encoding.UTF8.GetBytes(Value)) >= 0);

    private void AwaitIdle(TimeSpan within)
    {
        _cluster.Until(() => Loaded == 0, within);
        Assert.Empty(_cluster.World.Failures);
        Assert.Empty(
            from node in _cluster.Running
            from slot in node.Node.Replicas.Eventual.Open
            select $"{slot.Range} on {node.Name}, idle for {slot.IdleFor}"
        );
    }

    /// <summary>A node that has a replica of a key, and does not lead the catalog.</summary>
    private Machine HolderOf(string key)
    {
        var map = _cluster.Catalog.FindKeyspace(Name)!;
        var partition = map.Find(map.RoutingKeyOf(Encoding.UTF8.GetBytes(key)).Span);
        return _cluster.MachineOf(partition.Nodes.First(node => node != _cluster.Leading(RangeId.Meta)));
    }

    private void Put(string key, TimeSpan? timeToLive, EventualLevel level) => _cluster.Insist("a put", async node =>
        {
            var write = new EventualWrite
            {
                Key = Encoding.UTF8.GetBytes(key),
                Kind = EventualWriteKind.Put,
                Value = Encoding.UTF8.GetBytes(Value),
                ContentType = "text/plain",
                TimeToLive = timeToLive,
            };
            var router = node.Node.Partitions.Router;
            var result = await router.WriteAsync(Name, write, level, null, Idle, CancellationToken.None);
            if (result.Failure is { } failure)
                throw new GrainDbException(failure);
        });
}
