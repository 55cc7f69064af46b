using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Tests;

/// <summary>The files of a cluster's only node are damaged, and an operator recovers its range.</summary>
public sealed class OnlyNodeTests
{
    private const int NotRemoved = 1063;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(Effort.FirstSeed, Effort.Of(4, 300))];

    /// <summary>Even seeds have runs. The node was killed, or had closed the replica as at a stop.</summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void After_any_flipped_byte_of_a_log_a_recovery_keeps_the_checkpoint_and_the_writes_before_the_damage(
        int seed
    )
    {
        using var only = new OnlyNode(seed, hasRuns: seed % 2 == 0);
        var random = only.Cluster.World.NewRandom("flips");
        only.Keys.Write(random.Next(1, 60));
        only.Checkpoint();
        var inCheckpoint = only.Written();
        only.Keys.Write(random.Next(3) * 15);
        if (random.Next(3) == 0)
        {
            only.Checkpoint();
            inCheckpoint = only.Written();
        }

        var files = only.Machine.Disk.ListFiles(only.Directory);
        Assert.Contains(files, name => WalFileNames.TryParseCheckpoint(name, out _));
        Assert.True(seed % 2 != 0 || files.Any(name => WalFileNames.TryParseRun(name, out _)));
        var written = only.Written();
        only.Restart(disk =>
        {
            var path = random.GetItems<string>([.. only.Segments()], 1)[0];
            var used = disk.ReadAll(path).AsSpan().TrimEnd((byte)0).Length;
            disk.FlipBit(path, random.Next(used), random.Next(8));
        });

        only.Recover();

        only.Restart(_ => { });
        var missing = only.Keys.FindMissing();
        Assert.Empty(only.Cluster.World.Failures);
        Assert.Empty(missing.Intersect(inCheckpoint, StringComparer.Ordinal));
        Assert.Equal(
            written.TakeLast(missing.Count).Order(StringComparer.Ordinal),
            missing.Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public void The_damaged_segment_outlives_the_replica_that_a_recovery_has_replaced()
    {
        using var only = new OnlyNode(seed: 1);
        only.Keys.Write(5);
        only.Checkpoint();
        var old = only.Range;
        only.Restart(disk => disk.FlipBit(only.Segments()[0], SegmentHeader.Bytes + BatchFrame.Bytes, bit: 0));

        Assert.NotNull(Assert.Single(only.Recover().Ranges).Source);

        Assert.True(only.Cluster.Until(() => !only.Machine.Holds(old.Id), SimulatedCluster.EndsWithin));
        var aside = only.Machine.Program.Storage.Aside.PathOf(old.Id, old.Replicas[0].Id);
        Assert.Equal([$"aside-1-{WalFileNames.Segment(new(1))}"], only.Machine.Disk.ListFiles(aside));
        Assert.Equal(0, WalInspector.Verify(only.Machine.Disk, aside, TextWriter.Null));
        Assert.Empty(only.Keys.FindMissing());
        Assert.Empty(only.Cluster.World.Failures);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_range_that_a_recovery_has_begun_can_be_recovered_again(bool beganEmpty)
    {
        using var only = new OnlyNode(seed: 1);
        only.Keys.Write(5);
        only.Checkpoint();
        only.Restart(disk =>
        {
            if (beganEmpty)
                disk.Rename(only.Directory, $"{only.Directory}.away");
            else
                disk.FlipBit(only.Segments()[0], offset: 20, bit: 0);
        });
        Assert.Equal(beganEmpty, Assert.Single(only.Recover().Ranges).Source is null);
        if (beganEmpty)
            only.Keys.Acknowledged.Clear();
        only.Keys.Write(5);
        only.Cluster.Wait(TimeSpan.FromSeconds(12)); // the journal's lap ends, so the log has these writes
        var successor = only.Range.Id;

        only.Restart(disk => disk.Delete(Path.Combine(only.Machine.Settings.DataDirectory, Journal.FileName)));

        Assert.Equal(successor, Assert.Single(only.Recover().Ranges).Source?.Holder);
        Assert.Equal(beganEmpty ? 5 : 10, only.Keys.Acknowledged.Count);
        Assert.Empty(only.Keys.FindMissing());
        Assert.Empty(only.Cluster.World.Failures);
    }

    [Fact]
    public void A_successor_that_waits_for_its_source_is_replaced_only_if_that_loses_records()
    {
        using var only = new OnlyNode(seed: 1);
        only.Keys.Write(5);
        only.Checkpoint();
        var inCheckpoint = only.Written();
        only.Keys.Write(5);
        only.Written();
        var (old, source) = (only.Range.Id, only.Directory);
        only.Restart(disk => disk.FlipBit(only.Segments()[0], offset: 20, bit: 0));
        only.Machine.HadDiskError = true;
        only.Machine.Disk.Faults = operation =>
            operation.Path.EndsWith("install.ckpt.tmp", StringComparison.Ordinal) ? DiskFault.Full : DiskFault.None;
        only.Recover();
        only.Cluster.Wait(TimeSpan.FromSeconds(3));
        var unfilled = only.Range.Id;
        Assert.True(only.Machine.ReplicaOf(unfilled)!.IsUnfilled);
        Assert.Empty(only.Recover().Ranges); // although its source has no vote

        only.Restart(disk =>
            LogRecovery.SegmentNames(disk.ListFiles(source)).ForEach(name => disk.Delete(Path.Combine(source, name)))
        );
        only.Cluster.Wait(TimeSpan.FromSeconds(5));

        Assert.True(only.Machine.ReplicaOf(unfilled)!.IsUnfilled);
        Assert.Equal(old, Assert.Single(only.Recover().Ranges).Source?.Holder);
        Assert.Equal(only.Keys.Acknowledged.Keys.Except(inCheckpoint, StringComparer.Ordinal), only.Keys.FindMissing());
        Assert.Empty(only.Cluster.World.Failures);
    }

    [Fact]
    public void A_retired_replica_that_a_start_cannot_delete_goes_without_another_start()
    {
        using var only = new OnlyNode(seed: 1);
        var (storage, range, id) = (only.Machine.Program.Storage, new RangeId(99), only.Cluster.NewId());
        storage.CreateReplicas(new(storage.Identity.Incarnation, [new(range, id, RangeConfiguration.Unknown)]));
        storage.RetireReplica(range, id);
        var directory = storage.DirectoryOf(range);
        only.Machine.Disk.Create(Path.Combine(directory, WalFileNames.End)).Dispose();
        only.Machine.Kill();
        only.Machine.HadDiskError = true;
        var (disk, faults) = (only.Machine.Disk, only.Machine.Disk.Faults);
        var fails = true;
        disk.Faults = operation =>
            fails && operation.Path.StartsWith(directory, StringComparison.Ordinal)
                ? DiskFault.InputOutput
                : faults(operation);
        only.Machine.Start();
        only.Cluster.Wait(TimeSpan.FromSeconds(10));
        Assert.Contains(NotRemoved, only.Machine.Logged);
        Assert.True(only.Machine.Holds(range));

        fails = false;

        Assert.True(only.Cluster.Until(() => !only.Machine.Holds(range), TimeSpan.FromSeconds(10)));
        Assert.False(disk.DirectoryExists(directory));
        Assert.Empty(only.Cluster.World.Failures);
    }

    private sealed class OnlyNode : IDisposable
    {
        public OnlyNode(int seed, bool hasRuns = false)
        {
            var profile = Profile.WithFixedRanges(1) with { CatalogVoters = 1, HasRuns = hasRuns };
            Cluster = new(new World(seed, Trace.None), profile);
            Cluster.Create(new() { Name = ControlKeys.Keyspace, ReplicationFactor = 1 });
            Keys = new(Cluster);
        }

        public SimulatedCluster Cluster { get; }

        public ControlKeys Keys { get; }

        public Machine Machine => Cluster.Machines[0];

        public RangeDescriptor Range => Keys.Ranges[0];

        public string Directory => Path.Combine(Machine.RangesDirectory, $"{Range.Id}");

        public List<string> Segments() =>
            LogRecovery
                .SegmentNames(Machine.Disk.ListFiles(Directory))
                .ConvertAll(name => Path.Combine(Directory, name));

        /// <summary>Lets the writes under way end, and returns all keys in the order of the log.</summary>
        public List<string> Written()
        {
            Cluster.Wait(TimeSpan.FromSeconds(1));
            return [.. Keys.Acknowledged.OrderBy(key => key.Value).Select(key => key.Key)];
        }

        public void Checkpoint()
        {
            Written();
            Cluster.Insist("a checkpoint", node =>
            {
                if (Cluster.Profile.HasRuns)
                    Machine.ReplicaOf(Range.Id)?.Replica.Flush();
                return node.Replicas.UnloadAsync(Range.Id, CancellationToken.None);
            });
        }

        public void Restart(Action<FaultyFileSystem> damage)
        {
            Machine.Kill();
            Machine.HadDamage = true;
            Machine.Damaged.Add(Range.Replicas[0].Id);
            damage(Machine.Disk);
            Machine.Start();
            Assert.True(Cluster.Until(() => Cluster.Members.Contains(Machine.Name), SimulatedCluster.EndsWithin));
            Cluster.Wait(TimeSpan.FromSeconds(2));
        }

        /// <returns>The preview, which it has confirmed.</returns>
        public RecoveryPreview Recover()
        {
            RecoveryPreview preview = null!;
            var request = new RecoveryRequest([], ControlKeys.Keyspace);
            Cluster.Insist("a recovery", async node =>
            {
                preview = await node.Node.Repairs.Recovery.PreviewAsync(request, CancellationToken.None);
                if (preview.Ranges is not [])
                    await node.Node.Repairs.Recovery.RecoverAsync(request, preview.Plan, CancellationToken.None);
            });
            Assert.Empty(Cluster.World.Failures);
            return preview;
        }

        public void Dispose() => Cluster.Dispose();
    }
}
