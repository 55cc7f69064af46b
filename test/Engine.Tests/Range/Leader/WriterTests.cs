using System.Buffers;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>A version keeps the API key that wrote it.</summary>
public sealed class WriterTests
{
    private const ulong Ada = 0xfe00000000000001;
    private const ulong Bob = 0x00000000000000fc;

    [Fact]
    public void The_leader_and_the_replay_of_its_log_give_the_same_writers()
    {
        var rig = RangeRig.New();
        rig.Write(RangeRig.Put("k", "1") with { Writer = Ada });
        rig.Write(RangeRig.Delete("k") with { Writer = Bob });
        rig.Write(RangeRig.Put("k", "2"));
        rig.Write(RangeRig.Delete("k"));
        rig.Write(
            RangeRig.Put("k", "3", timeToLive: TimeSpan.FromHours(1)) with
            {
                Writer = Bob,
                ContentType = "text/rare",
            }
        );

        (ulong, bool, string)[] expected =
        [
            (Bob, false, "text/rare"),
            (0, true, ""),
            (0, false, "text/plain"),
            (Bob, true, ""),
            (Ada, false, "text/plain"),
        ];
        Assert.Equal(expected, History(rig));
        var restarted = rig.Restart(rig.Disk.AfterProcessKill());
        Assert.Equal(expected, History(restarted));
        Assert.Equal("3", restarted.Read("k"));
    }

    [Fact]
    public void A_prepared_transaction_leaves_its_writer_behind_its_origin_and_a_backup_keeps_both()
    {
        var (store, state) = (new MvccStore(), new TransactionState());
        var (id, prepared, commit) = (new TransactionId(new(100), 1), new Timestamp(200), new Timestamp(300));
        KeyWrite[] writes = [RangeRig.Put("a", "1") with { Writer = Ada }, RangeRig.Delete("b") with { Writer = Ada }];
        var work = new TransactionWork
        {
            Transaction = id,
            ReadTimestamp = new(100),
            Deadline = new(1000),
            Generation = 1,
            Writes = writes,
        };
        var (prepare, resolve) = (new ArrayBufferWriter<byte>(), new ArrayBufferWriter<byte>());
        PrepareCodec.Encode(PreparedTransaction.Of(work, [new RangeId(1)], prepared, existed: false), prepare);
        ResolveCodec.Encode([new(id, commit)], resolve);

        state.Apply(RangeRecordType.Prepare, prepared, prepare.WrittenMemory, store);
        state.Apply(RangeRecordType.Resolve, commit, resolve.WrittenMemory, store);

        foreach (var write in writes)
        {
            Assert.True(store.TryGetNewest(write.Key.Span, out var version));
            var stored = Assert
                .Single(VersionBlock.Decode(VersionBlock.Encode([new(write.Key, version)])))
                .Version.Value;
            Assert.Equal(Ada, StoredValue.ReadWriter(stored.Span));
            Assert.Equal(new VersionOrigin(id, prepared), StoredValue.ReadOrigin(stored.Span));
            Assert.Equal(write.Value.ToArray(), StoredValue.Read(stored).Value.ToArray());
        }
    }

    [Theory]
    [InlineData(0UL, "0200" + "00" + "010061" + "02000000" + "0331" + "01" + "010062")]
    [InlineData(
        Ada,
        "0200"
            + "00"
            + "010061"
            + "0B000000"
            + "FC01000000000000FE"
            + "0331"
            + "05"
            + "010062"
            + "09000000"
            + "FC01000000000000FE"
    )]
    public void Only_a_write_with_a_writer_has_bytes_for_it(ulong writer, string expected)
    {
        var payload = new ArrayBufferWriter<byte>();
        RangeWriteCodec.Encode(
            [RangeRig.Put("a", "1") with { Writer = writer }, RangeRig.Delete("b") with { Writer = writer }],
            new Timestamp(1),
            payload
        );
        Assert.Equal(expected, Convert.ToHexString(payload.WrittenSpan));
    }

    [Fact]
    public void A_truncated_writer_is_refused() =>
        Assert.Throws<InvalidDataException>(() => StoredValue.Read(new byte[] { 252, 1, 2 }));

    private static (ulong, bool, string)[] History(RangeRig rig)
    {
        var reading = rig.Leader.HistoryAsync(new RangeHistory("k"u8.ToArray(), 1)).AsTask();
        rig.Flush();
        return
        [
            .. reading.Answered().Versions.Select(version => (version.Writer, version.Deleted, version.ContentType)),
        ];
    }
}
