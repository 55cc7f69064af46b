using GrainDb.Engine.Partitions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Tests;

/// <summary>A node does not take a directory that is away for one that is empty.</summary>
public sealed class MissingDirectoryTests
{
    private const int CannotStoreHints = 2108;
    private const int SecondLogOfHints = 2121;
    private const string Hints = "/data/hints";

    /// <summary>Longer than a node waits before it tries to open its log of hints again.</summary>
    private static readonly TimeSpan Reopening = TimeSpan.FromSeconds(35);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_start_without_the_log_of_hints_says_so_and_waits_for_it(bool isFolderAway)
    {
        using var cluster = WithHints(out var machine, out var log);
        var missing = isFolderAway ? Hints : log;

        machine.Kill();
        machine.Disk.Rename(missing, $"{missing}.away");
        machine.Start();
        cluster.Wait(TimeSpan.FromSeconds(2));

        Assert.Null(HintsOf(machine).Store);
        Assert.Contains(CannotStoreHints, machine.Logged);

        machine.Disk.Rename($"{missing}.away", missing);

        Assert.True(cluster.Until(() => HintsOf(machine).Store is not null, Reopening));
        Assert.Equal([Path.GetFileName(log)], machine.Disk.ListDirectories(Hints));
        Assert.Empty(cluster.World.Failures);
    }

    [Fact]
    public void An_empty_directory_in_the_place_of_a_lost_log_of_hints_lets_the_node_store_hints_again()
    {
        using var cluster = WithHints(out var machine, out var log);

        machine.Kill();
        foreach (var file in machine.Disk.ListFiles(log))
            machine.Disk.Delete(Path.Combine(log, file));
        machine.Start();

        Assert.True(cluster.Until(() => HintsOf(machine).Store is not null, TimeSpan.FromSeconds(2)));
    }

    [Fact]
    public void A_second_log_of_hints_is_reported_and_does_not_take_the_place_of_the_first()
    {
        using var cluster = WithHints(out var machine, out _);
        var second = Path.Combine(Hints, Guid.Empty.ToString("N"));

        machine.Kill();
        machine.Disk.CreateDirectory(second);
        machine.Start();
        cluster.Wait(TimeSpan.FromSeconds(2));

        Assert.NotNull(HintsOf(machine).Store);
        Assert.Empty(machine.Disk.ListFiles(second));
        Assert.Contains(SecondLogOfHints, machine.Logged);
    }

    [Fact]
    public void The_log_that_replaces_a_damaged_log_of_hints_is_found_at_the_next_start()
    {
        using var cluster = WithHints(out var machine, out var log);

        machine.Kill();
        var segment = machine.Disk.ListFiles(log).First(name => name.EndsWith(".log", StringComparison.Ordinal));
        machine.Disk.FlipBit(Path.Combine(log, segment), offset: 20, bit: 0);
        machine.Start();
        cluster.Wait(TimeSpan.FromSeconds(3));
        machine.Start();

        Assert.True(cluster.Until(() => HintsOf(machine).Store is not null, TimeSpan.FromSeconds(2)));
        Assert.Contains($"aside-{Path.GetFileName(log)}", machine.Disk.ListDirectories(Hints), StringComparer.Ordinal);
        Assert.Equal(2, machine.Disk.ListDirectories(Hints).Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_earlier_leader_cannot_remove_a_replica_whose_directory_is_away(bool isClosed)
    {
        var profile = Profile.WithFixedRanges(3) with { HasAbsences = true };
        using var cluster = new SimulatedCluster(new World(1, Trace.None), profile);
        cluster.Create(new() { Name = ControlKeys.Keyspace });
        var keys = new ControlKeys(cluster);
        keys.Write(5);
        cluster.Wait(TimeSpan.FromSeconds(1));
        var (range, epoch) = (keys.Ranges[0].Id, cluster.Serving(keys.Ranges[0].Id)!.Epoch);
        var follower = keys.Ranges[0].Replicas.First(each => each.Node != cluster.Leading(range));
        var node = cluster[follower.Node];
        cluster.Cut(node.Name); // a heartbeat would open the replica again
        cluster.Wait(TimeSpan.FromMilliseconds(50));
        if (isClosed)
            cluster.Begin(node, _ => node.Replicas.UnloadAsync(range, CancellationToken.None));
        cluster.Wait(TimeSpan.FromMilliseconds(200));
        Assert.Equal(isClosed, node.Replicas.FindOpen(range) is null);
        node.Machine.Absence = new(node.Storage.DirectoryOf(range), AbsenceKind.NotFound);
        node.Machine.HadDiskError = true;

        Assert.Equal(ErrorCode.Unavailable, Remove(new Epoch(epoch.Value - 1))?.Code);
        Assert.False(node.Storage.IsRetired(range, follower.Id));
        Assert.Null(Remove(epoch));
        Assert.True(node.Storage.IsRetired(range, follower.Id));

        Failure? Remove(Epoch by)
        {
            Task<Failure?>? removal = null;
            cluster.Begin(node, _ => removal = node.Replicas.RemoveReplicaAsync(range, follower.Id, by));
            Assert.True(cluster.Until(() => removal is { IsCompleted: true }, TimeSpan.FromSeconds(1)));
            return removal!.Result;
        }
    }

    private static NodeHints HintsOf(Machine machine) => machine.Program.Node.Partitions.Hints;

    private static SimulatedCluster WithHints(out Machine machine, out string log)
    {
        var profile = new EventualProfile().ToCluster() with { Nodes = 2 };
        var cluster = new SimulatedCluster(new World(1, Trace.None), profile);
        cluster.Wait(TimeSpan.FromSeconds(3));
        machine = cluster.Machines[1];
        log = Path.Combine(Hints, Assert.Single(machine.Disk.ListDirectories(Hints)));
        return cluster;
    }
}
