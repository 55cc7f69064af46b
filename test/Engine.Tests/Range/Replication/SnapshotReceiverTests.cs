using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>A checkpoint of one replica goes to an empty one, block by block.</summary>
public sealed class SnapshotReceiverTests : IDisposable
{
    private static readonly Candidate Sender = new("node1", Guid.Empty);

    private readonly FaultyFileSystem _disk = new();
    private readonly RangeReplica _replica;
    private readonly Lock _logLock = new();
    private readonly LogApplier _applier;
    private readonly LogMerger _log;
    private readonly SnapshotReceiver _receiver;
    private readonly List<SnapshotChunk> _chunks;

    public SnapshotReceiverTests()
    {
        var source = RangeRig.New();
        for (var i = 0; i < 600; i++)
            source.Write(RangeRig.Put($"k{i}", new string('x', 1000)));
        source.Replica.Checkpoint(CancellationToken.None);
        _chunks = ChunksOf(source.Replica);

        _disk.CreateDirectory("/range");
        _disk.SyncDirectory("/");
        _replica = RangeReplica.Open(
            ReplicaTrio.OptionsOf("node2"),
            _disk,
            new HybridLogicalClock(source.Time, HybridLogicalClock.DefaultMaxOffset)
        );
        _applier = new LogApplier(_replica, ReplicationOptions.Default, _logLock);
        _log = new LogMerger(_replica, _applier);
        _receiver = new SnapshotReceiver(_replica, _log, _applier);
    }

    [Fact]
    public void Blocks_come_in_order_and_whole_and_replace_the_state_together()
    {
        Assert.Equal(0, Receive(_chunks[1]));
        Assert.Equal(0, Receive(_chunks[0] with { Crc = _chunks[0].Crc + 1 }));
        foreach (var chunk in _chunks)
        {
            Assert.Equal(Lsn.Zero, _replica.AppliedLsn);
            Assert.Equal(chunk.Index + 1, Receive(chunk));
        }

        Assert.Equal(_chunks[0].Lsn, _replica.AppliedLsn);
        Assert.Equal(_chunks[0].Lsn, _applier.CommitLsn);
        Assert.True(_replica.Store.Table.TryGet("k599"u8, Timestamp.Max, out _));
        Assert.Equal(_chunks.Count, Receive(_chunks[0]));
    }

    [Fact]
    public void A_later_epoch_continues_with_the_same_checkpoint_and_begins_anew_with_another()
    {
        var later = _chunks[1] with { Epoch = _chunks[1].Epoch.Next, Sender = new Candidate("node1", Guid.AllBitsSet) };
        Assert.Equal(1, Receive(_chunks[0] with { Fingerprint = 7 }));

        Assert.Equal(2, Receive(later with { Fingerprint = 7 }));
        Assert.Equal(0, Receive(later with { Fingerprint = 8 }));
    }

    [Fact]
    public void Checkpoints_with_other_bytes_at_the_same_position_have_other_fingerprints()
    {
        Assert.Equal(FingerprintOf("one"), FingerprintOf("one"));
        Assert.NotEqual(FingerprintOf("one"), FingerprintOf("two"));

        static ulong FingerprintOf(string value)
        {
            var rig = RangeRig.New();
            rig.Write(RangeRig.Put("k", value));
            rig.Replica.Checkpoint(CancellationToken.None);
            using var checkpoint = rig.Replica.Log.OpenNewestCheckpoint()!;
            return checkpoint.Fingerprint;
        }
    }

    [Fact]
    public void Another_sender_without_a_fingerprint_begins_anew()
    {
        Assert.Equal(1, Receive(_chunks[0]));

        Assert.Equal(0, Receive(_chunks[1] with { Sender = new Candidate("node3", Guid.Empty) }));
        Assert.Equal(1, Receive(_chunks[0] with { Sender = new Candidate("node3", Guid.Empty) }));
    }

    [Fact]
    public void The_last_block_comes_again_while_a_checkpoint_is_written()
    {
        foreach (var chunk in _chunks[..^1])
            Receive(chunk);
        SnapshotAnswer? meanwhile = null;
        _disk.Faults = _ =>
        {
            _disk.Faults = _ => DiskFault.None;
            lock (_logLock)
                meanwhile = _receiver.Receive(_chunks[^1]);
            return DiskFault.None;
        };
        _replica.Checkpoint(CancellationToken.None);

        Assert.Equal(AppendOutcome.Unable, meanwhile!.Outcome);
        Assert.Equal(Lsn.Zero, _replica.AppliedLsn);
        Assert.Equal(_chunks.Count, Receive(_chunks[^1]));
        Assert.Equal(_chunks[0].Lsn, _replica.AppliedLsn);
    }

    public void Dispose()
    {
        lock (_logLock)
            _receiver.Dispose();
        _log.Dispose();
        _replica.Dispose();
    }

    private int Receive(SnapshotChunk chunk)
    {
        using var locked = _logLock.EnterScope();
        var answer = _receiver.Receive(chunk);
        Assert.Equal(AppendOutcome.Accepted, answer.Outcome);
        return answer.NextIndex;
    }

    private static List<SnapshotChunk> ChunksOf(RangeReplica source)
    {
        using var checkpoint = source.Log.OpenNewestCheckpoint()!;
        Assert.InRange(checkpoint.BlockCount, 2, 100);
        return
        [
            .. Enumerable
                .Range(0, (int)checkpoint.BlockCount)
                .Select(index => new SnapshotChunk
                {
                    Replica = ReplicaTrio.IdOf("node2").Id,
                    Epoch = checkpoint.Epoch,
                    Sender = Sender,
                    Lsn = checkpoint.Lsn,
                    LsnEpoch = checkpoint.Epoch,
                    Timestamp = checkpoint.Timestamp,
                    Meta = checkpoint.Meta,
                    Index = index,
                    Count = (int)checkpoint.BlockCount,
                    Crc = Crc32C.Compute(checkpoint.ReadBlock(index)),
                    Block = checkpoint.ReadBlock(index),
                }),
        ];
    }
}
