using System.Text;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Tests;

/// <summary>The log of an eventual partition's only replica is damaged, and an operator recovers it.</summary>
public sealed class OnlyPartitionTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(Effort.FirstSeed, Effort.Of(4, 100))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void After_any_flipped_byte_of_its_log_a_recovery_keeps_the_checkpoint_and_the_writes_before_the_damage(
        int seed
    )
    {
        using var only = new OnlyPartition(seed, hasRuns: seed % 3 == 0);
        var random = only.Cluster.World.NewRandom("flips");
        only.Put(random.Next(1, 20));
        only.Checkpoint();
        var files = only.Machine.Disk.ListFiles(only.Directory);
        Assert.Equal(seed % 3 == 0, files.Any(name => WalFileNames.TryParseRun(name, out _)));
        var inCheckpoint = only.Written.Count;
        only.Put(random.Next(3) * 5);
        if (seed % 2 == 0)
            only.EnterEpoch();

        only.Flip(used => random.Next(used));
        Assert.All(only.Recover().Ranges, partition => Assert.NotNull(partition.Source));

        var kept = only.Written.FindAll(only.Has);
        Assert.InRange(kept.Count, inCheckpoint, only.Written.Count);
        Assert.Equal(only.Written[..kept.Count], kept);
        only.Put(1);
        only.Restart();
        Assert.True(only.Has(only.Written[^1]) && kept.TrueForAll(only.Has));
        Assert.Empty(only.Cluster.World.Failures);
    }

    [Fact]
    public void The_damaged_segment_stays_in_place_until_the_recovery_and_aside_after_it()
    {
        using var only = new OnlyPartition(seed: 1);
        only.Put(5);
        only.Checkpoint();
        only.Put(5);

        only.Flip(_ => 20);
        only.Cluster.Wait(TimeSpan.FromSeconds(5));

        var (disk, ranges) = (only.Machine.Disk, only.Machine.RangesDirectory);
        Assert.NotNull(only.Read(only.Written[0]).Failure);
        Assert.False(LogDiscard.HasAside(disk, only.Directory));

        Assert.NotNull(Assert.Single(only.Recover().Ranges).Source);

        Assert.True(only.Written.TrueForAll(only.Has));
        var aside = Assert.Single(disk.ListDirectories(ranges), name => name.Contains('.', StringComparison.Ordinal));
        Assert.Equal([$"aside-1-{WalFileNames.Segment(new(1))}"], disk.ListFiles(Path.Combine(ranges, aside)));
        Assert.False(LogDiscard.HasAside(disk, only.Directory));
        Assert.Empty(only.Cluster.World.Failures);
    }

    [Fact]
    public void A_partition_of_which_nothing_remains_begins_empty()
    {
        using var only = new OnlyPartition(seed: 1);
        only.Put(5);

        only.Flip(_ => SegmentHeader.Bytes + BatchFrame.Bytes); // the first record

        Assert.Null(Assert.Single(only.Recover().Ranges).Source);
        Assert.False(only.Written.Exists(only.Has));
        Assert.Empty(only.Cluster.World.Failures);
    }

    private sealed class OnlyPartition : IDisposable
    {
        private const string Name = EventualKeyspace.Name;

        private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

        public OnlyPartition(int seed, bool hasRuns = false)
        {
            var profile = Profile.WithFixedRanges(1) with
            {
                CatalogVoters = 1,
                HasRuns = hasRuns,
                Eventual = new() { Rounds = true },
            };
            Cluster = new(new World(seed, Trace.None), profile);
            Cluster.Create(
                new KeyspaceDescriptor
                {
                    Name = Name,
                    Family = KeyspaceFamily.Eventual,
                    Partitioning = KeyspacePartitioning.Hash,
                    Partitions = 1,
                    ReplicationFactor = 1,
                    Conflict = ConflictPolicy.Siblings,
                }
            );
        }

        public SimulatedCluster Cluster { get; }

        public List<string> Written { get; } = [];

        public Machine Machine => Cluster.Machines[0];

        public string Directory => Path.Combine(Machine.RangesDirectory, $"{Row.Id}");

        private RangeDescriptor Row => new EventualKeyspace(Cluster).Partitions[0];

        public void Put(int count)
        {
            for (var i = 0; i < count; i++)
            {
                Written.Add($"k{Written.Count}");
                Write(Written[^1], EventualWriteKind.Put);
            }
        }

        /// <summary>A round that forgets a tombstone logs an epoch, which only a recovery may lose.</summary>
        public void EnterEpoch()
        {
            Write("deleted", EventualWriteKind.Put);
            Write("deleted", EventualWriteKind.Delete);
            var host = Machine.Program.Node.Replicas.Eventual;
            Await(() => host.FindOpen(Row.Id) is { Standing.Epoch: > 0 });
        }

        public void Checkpoint() => Cluster.Insist("a checkpoint", node =>
            {
                var host = node.Node.Replicas.Eventual;
                if (Cluster.Profile.HasRuns)
                    ((IRunOwner?)host.FindOpen(Row.Id))?.Freeze();
                return host.UnloadAsync(Row.Id, CancellationToken.None);
            });

        public void Flip(Func<int, int> offsetAmong)
        {
            var directory = Directory;
            Machine.Kill();
            Machine.HadDamage = true;
            var path = Path.Combine(directory, LogRecovery.SegmentNames(Machine.Disk.ListFiles(directory))[0]);
            Machine.Disk.FlipBit(path, offsetAmong(Machine.Disk.ReadAll(path).AsSpan().TrimEnd((byte)0).Length), 0);
            Restart();
        }

        public void Restart()
        {
            Machine.Start();
            Await(() => Cluster.Members.Contains(Machine.Name));
            Cluster.Wait(TimeSpan.FromSeconds(2));
            Read("any"); // opens the replica
        }

        /// <returns>The preview, which it has confirmed.</returns>
        public RecoveryPreview Recover()
        {
            RecoveryPreview preview = null!;
            var request = new RecoveryRequest([], Name);
            Cluster.Insist("a recovery", async node =>
            {
                preview = await node.Node.Repairs.Recovery.PreviewAsync(request, CancellationToken.None);
                if (preview.Ranges is not [])
                    await node.Node.Repairs.Recovery.RecoverAsync(request, preview.Plan, CancellationToken.None);
            });
            Await(() =>
                new EventualKeyspace(Cluster).IsWhole
                && Cluster.Catalog.Operations.All(operation => operation.GivenUp is null or [])
            );
            Cluster.Wait(TimeSpan.FromSeconds(1));
            return preview;
        }

        public bool Has(string key)
        {
            var read = Read(key);
            Assert.Null(read.Failure);
            return !read.State.IsEmpty;
        }

        public EventualReadResult Read(string key)
        {
            var (router, bytes) = (Machine.Program.Node.Partitions.Router, Encoding.UTF8.GetBytes(key));
            return Call(() => router.ReadAsync(Name, bytes, EventualLevel.All, Timeout, CancellationToken.None));
        }

        public void Dispose() => Cluster.Dispose();

        private void Write(string key, EventualWriteKind kind)
        {
            var write = new EventualWrite
            {
                Key = Encoding.UTF8.GetBytes(key),
                Kind = kind,
                Value = kind == EventualWriteKind.Put ? "value"u8.ToArray() : [],
            };
            var router = Machine.Program.Node.Partitions.Router;
            Assert.Null(
                Call(() =>
                    router.WriteAsync(Name, write, EventualLevel.All, null, Timeout, CancellationToken.None)
                ).Failure
            );
        }

        private T Call<T>(Func<ValueTask<T>> call)
        {
            Task<T>? answer = null;
            Cluster.Begin(Machine.Program, _ => answer = call().AsTask());
            Await(() => answer is { IsCompleted: true });
            return answer!.Result;
        }

        private void Await(Func<bool> condition)
        {
            var isMet = Cluster.Until(condition, SimulatedCluster.EndsWithin);
            Assert.Empty(Cluster.World.Failures);
            Assert.True(isMet);
        }
    }
}
