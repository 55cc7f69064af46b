using System.Buffers.Binary;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Wal;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>What has a sound checksum and is unknown is no damage, so a strong replica keeps all its files.</summary>
public sealed class NewerProgramTests
{
    private readonly DiskReplica _replica = new(new(), budget: 50_000);

    public NewerProgramTests()
    {
        _replica.Write(1, [.. Enumerable.Range(0, 500).Select(key => RangeRig.Put($"{key}", new string('v', 200)))]);
        _replica.Storage.Relieve();
        _replica.Checkpoint();
        Assert.NotEmpty(_replica.RunPaths);
    }

    [Theory]
    [InlineData(200, 0)]
    [InlineData(RangeRecordType.LeaderStart, 1)]
    public void A_record_of_an_unknown_type_or_with_an_unknown_flag(byte type, byte flags)
    {
        using var batch = new WalBatch();
        batch.Add(type, flags, Epoch.Zero.Next, _replica.Replica.Log.LastLsn.Next, new(2), []);
        _replica.Replica.Log.Append(batch);

        AssertStaysBroken("newer version");
    }

    [Fact]
    public void An_unknown_state_in_the_hard_state()
    {
        _replica.Replica.WritePromise(_replica.Replica.Promise with { ReplicaState = 99 });

        AssertStaysBroken("newer program");
    }

    [Fact]
    public void A_checkpoint_of_a_later_version_keeps_its_runs()
    {
        var (disk, directory) = (_replica.Disk, _replica.Directory);
        foreach (var name in disk.ListFiles(directory).Where(name => WalFileNames.TryParseCheckpoint(name, out _)))
        {
            var path = $"{directory}/{name}";
            RaiseVersion(disk, path, BinaryPrimitives.ReadInt32LittleEndian(disk.ReadAll(path).AsSpan(12)));
        }

        Assert.Throws<UnknownFormatException>(() => RunManifest.ReadAll(disk, directory));
        Assert.False(_replica.Storage.Scrub(disk, directory, _ => true));
        AssertStaysBroken("newer program");
    }

    [Fact]
    public void An_intent_of_a_later_version()
    {
        var path = $"{_replica.Directory}/intent";
        IntentFile.Write(_replica.Disk, path, "12345678"u8, TestLog.Range, TestLog.Incarnation, argument: 1);
        RaiseVersion(_replica.Disk, path, headerBytes: 56);

        Assert.Throws<UnknownFormatException>(() =>
            IntentFile.Read(_replica.Disk, path, "12345678"u8, TestLog.Range, TestLog.Incarnation)
        );
    }

    [Fact]
    public void An_unknown_flag_in_a_run_is_neither_read_nor_dropped_by_a_merge()
    {
        var block = new BlockBuilder();
        block.Add("k"u8, new Timestamp(1), flags: 8, Timestamp.Zero, "v"u8, VersionSummary.Empty);
        var bytes = block.Finish().ToArray();

        Assert.Throws<InvalidDataException>(() => RunBlock.Of(bytes).Entries().ToList());
    }

    [Fact]
    public void The_file_that_stops_earlier_releases_is_no_part_of_the_log()
    {
        using (var stop = _replica.Disk.Create($"{_replica.Directory}/{StopSegment.Name}"))
            stop.Write(0, StopSegment.Content());

        Assert.NotNull(SegmentHeader.NewerVersionOf(StopSegment.Content()));
        Assert.Equal(_replica.Content(), new DiskReplica(_replica.Disk.AfterProcessKill()).Content());
    }

    private static void RaiseVersion(FaultyFileSystem disk, string path, int headerBytes)
    {
        var (bytes, crcOffset) = (disk.ReadAll(path), headerBytes - sizeof(uint));
        bytes[8] = 9;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(crcOffset), Crc32C.Compute(bytes.AsSpan(0, crcOffset)));
        using var file = disk.Open(path);
        file.Write(0, bytes);
    }

    /// <summary>A leader asks for the replica again and again, as it would before it fills a damaged one.</summary>
    private void AssertStaysBroken(string reason)
    {
        var (disk, time) = (_replica.Disk.AfterProcessKill(), new FakeTimeProvider());
        var (life, before) = (new ReplicaLife(votes: true, time, (_, _) => { }), disk.ListFiles(_replica.Directory));
        var isPutAside = false;
        for (var attempt = 0; attempt < 3 && life.ShouldOpen(); attempt++)
        {
            life.Open(byLeader: true, () => _ = new DiskReplica(disk), () => isPutAside = true);
            time.Advance(life.PauseBetweenRebuilds);
        }

        Assert.Contains(reason, life.BrokenReason, StringComparison.Ordinal);
        Assert.False(isPutAside || life.IsLost);
        Assert.Equal(before, disk.ListFiles(_replica.Directory));
    }
}
