using System.Buffers;
using System.Text;
using CsCheck;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Shared.Writes;
using GrainDb.Simulation;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>Packed writes obey every rule of ordinary ones, although no layer makes objects of their rows.</summary>
public sealed class PackedWritesTests
{
    private static readonly string[] MediaTypes = ["", "application/json", "text/x-spelled-out"];

    [Fact]
    public void Their_record_has_the_bytes_of_ordinary_writes()
    {
        var row = Gen.Select(Gen.Bool, Gen.Byte[0, 2], Gen.Byte.Array[0, 20], Gen.ULong[0, 3]);
        Gen.Select(row.Array[1, 30], Gen.ULong[0, 2])
            .Sample(
                (rows, writer) =>
                {
                    var bytes = new ArrayBufferWriter<byte>();
                    foreach (var (index, (deletes, type, value, seconds)) in rows.Index())
                    {
                        var written = new FrameRow { Key = new[] { (byte)index }, IsDeletion = deletes };
                        if (!deletes)
                            written = written with
                            {
                                Value = value,
                                MediaType = type,
                                TimeToLive = seconds == 0 ? null : seconds * 1000,
                            };
                        written.Write(bytes.GetSpan(written.Length));
                        bytes.Advance(written.Length);
                    }

                    var packed = new PackedWrites("", MediaTypes, bytes.WrittenMemory, rows.Length) { Writer = writer };
                    var commit = new Timestamp(1UL << 40);
                    Assert.Equal(
                        Records.Bytes(output =>
                            RangeWriteCodec.Encode([.. packed.Select(each => each.Write)], commit, output)
                        ),
                        Records.Bytes(output => RangeWriteCodec.EncodePacked(packed, commit, output))
                    );
                }
            );
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(TransactionFaults.PackedWithoutOverlay))]
    public void A_condition_sees_each_proposed_row(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(TransactionFaults), error);
        var rig = new ParticipantRig();
        _ = rig.BeginTransact(new() { Writes = Pack("", "1", "a", "b", "c") });

        var ifAbsent = RangeRig.Put("b", "2") with { Condition = new(ConditionKind.NotExists, default) };
        var result = rig.Write(new RangeWrite([ifAbsent], Generation: 1));

        Assert.Equal(error is null ? ErrorCode.VersionMismatch : null, result.Failure?.Code);
    }

    [Fact]
    public void A_transaction_reads_the_newest_proposal_of_each_key_whether_it_is_packed_or_not()
    {
        var rig = new ParticipantRig();
        rig.Range.Write(RangeRig.Put("e", "stored"));
        _ = rig.BeginWrite(new RangeWrite([RangeRig.Put("b", "early")], Generation: 1));
        _ = rig.BeginTransact(new() { Writes = Pack("", "first", "a", "b", "c", "d", "z") });
        _ = rig.BeginWrite(new RangeWrite([RangeRig.Put("c", "late")], Generation: 1));
        var second = new PackedWritesBuilder("");
        second.Put("d"u8, "second"u8);
        second.Delete("e"u8);
        _ = rig.BeginTransact(new() { Writes = second.Build() });
        TransactRequest scan = new() { Reads = [new("", Records.Key("b"), IsScan: true, Records.Key("z"), 10)] };

        var proposed = rig.Transact(scan);
        rig.Restart();

        foreach (var result in new[] { proposed, rig.Transact(scan) })
            Assert.Equal(
                ["b=first", "c=late", "d=second"],
                result.Reads[0].Rows!.Select(row => $"{Text(row.Key)}={Text(row.Value)}")
            );
    }

    [Fact]
    public void A_proposed_row_is_a_phantom_for_a_serializable_scan()
    {
        var rig = new ParticipantRig();
        var id = rig.NewId();
        _ = rig.BeginTransact(new() { Writes = Pack("", "1", "a", "m", "z") });

        var work = rig.Work(id, id.Began, RangeRig.Put("other", "1")) with
        {
            ReadIntervals = [new([(byte)'l'], [(byte)'n'])],
        };

        Assert.Equal(ConflictReason.Changed, rig.Commit(work).Failure?.Conflict);
    }

    [Theory]
    [InlineData("intent", false, null)]
    [InlineData("lock", false, null)]
    [InlineData("interval", false, null)]
    [InlineData("intent", true, null)]
    [InlineData("interval", true, null)]
    [InlineData("intent", false, nameof(TransactionFaults.PackedPastIntent))]
    public void They_wait_for_whatever_holds_one_of_their_inner_keys(string held, bool isAnchor, string? error)
    {
        using var made = DeliberateErrors.Make(typeof(TransactionFaults), error);
        var rig = new ParticipantRig();
        var holder = rig.NewId();
        var work = rig.Work(holder, holder.Began);
        rig.PreparedAt(
            held switch
            {
                "intent" => work with { Writes = [RangeRig.Put("m", "held")] },
                "lock" => work with { ReadKeys = [Records.Key("m")] },
                _ => work with { ReadIntervals = [new([(byte)'l'], [(byte)'n'])] },
            }
        );
        Assert.True(rig.Transact(new() { Writes = Pack("", "around", "b", "y") }).Committed);

        var rows = Pack("", "packed", "a", "m", "z");
        var id = rig.NewId();
        var part = new TransactPart(new() { Writes = rows }, [], [0], MaxReadBytes: 0);
        Task waiting = isAnchor
            ? rig.BeginCommitForOthers(rig.Work(id, id.Began, rows.WriteAt(0)) with { Part = part }, default)
            : rig.BeginTransact(new() { Writes = rows });
        rig.Range.Flush();

        Assert.Equal(error is not null, waiting.IsCompleted);
        rig.Abort(holder);
        rig.Range.Flush();
        Assert.Equal("packed", rig.Value("m"));
    }

    [Theory]
    [InlineData("ordered", "abcdefg")]
    [InlineData("ordered", "abiqz")]
    [InlineData("hashed", "abcdefghijklmnop")]
    [InlineData("hashed", null)]
    public void Rows_that_require_absence_name_the_keys_that_exist_and_store_nothing(string keyspace, string? letters)
    {
        using var cluster = new TransactionCluster(seed: 1);
        string[] keys =
        [
            .. (letters ?? "abcdefghijklmnopqrstuvwxyz")
                .Select(char.ToString)
                .Where(key => letters is not null || cluster.RangeOf(keyspace, key) == cluster.RangeOf(keyspace, "a")),
        ];
        cluster.Put(keyspace, keys[1], "old");
        cluster.Put(keyspace, keys[3], "old");

        var refused = Run(cluster, new() { Writes = Pack(keyspace, "new", keys) with { RequiresAbsence = true } });
        Assert.Equal([1, 3], refused.FailedChecks);
        Assert.Null(cluster.Newest(keyspace, keys[0]));

        var absent = Pack(keyspace, "new", [keys[0], keys[2], .. keys[4..]]) with { RequiresAbsence = true };
        Assert.True(Run(cluster, new() { Writes = absent }).Committed);
        Assert.Equal(
            keys.Select((_, index) => index is 1 or 3 ? "old" : "new"),
            keys.Select(key => cluster.Newest(keyspace, key))
        );
    }

    [Theory]
    [InlineData("ijk", true)]
    [InlineData("abc", true)]
    [InlineData("ijz", false)]
    public void A_check_in_any_range_guards_all_rows(string letters, bool staysPacked)
    {
        using var cluster = new TransactionCluster(seed: 1);
        string[] keys = [.. letters.Select(char.ToString)];
        var request = new TransactRequest
        {
            Checks = [new("ordered", Records.Key("g"), CheckKind.Exists, default, default)],
            Writes = Pack("ordered", "new", keys),
        };

        Assert.Equal([0], Run(cluster, request).FailedChecks);
        Assert.All(keys, key => Assert.Null(cluster.Newest("ordered", key)));
        cluster.Put("ordered", "g", "there");
        var result = Run(cluster, request);

        Assert.All(keys, key => Assert.Equal("new", cluster.Newest("ordered", key)));
        Assert.Equal(staysPacked, result.Increments.Count < keys.Length); // ordinary writes each get a result
    }

    [Fact]
    public void A_value_or_a_key_that_is_too_large_refuses_all_rows()
    {
        using var cluster = new TransactionCluster(seed: 1);
        var rows = new PackedWritesBuilder("ordered");
        rows.Put("a"u8, "1"u8);
        rows.Put("b"u8, new byte[KeyLimits.AbsoluteMaxValueBytes / 2]);
        rows.Put("c"u8, "1"u8);
        var longKey = Pack("ordered", "1", "a", new('b', KeyLimits.MaxKeyBytes + 1), "c");

        Assert.Equal(ErrorCode.ValueTooLarge, Run(cluster, new() { Writes = rows.Build() }).Failure?.Code);
        Assert.Equal(ErrorCode.KeyTooLarge, Run(cluster, new() { Writes = longKey }).Failure?.Code);
        Assert.Null(cluster.Newest("ordered", "a"));
    }

    private static TransactResult Run(TransactionCluster cluster, TransactRequest request)
    {
        var node = cluster.NextNode();
        var result = cluster.Run(node, () =>
            node.Host.Requests.OneRequest.RunAsync(request, TimeSpan.FromSeconds(10), default).AsTask()
        );
        Assert.True(cluster.Quiesce());
        return result;
    }

    private static PackedWrites Pack(string keyspace, string value, params string[] keys)
    {
        var rows = new PackedWritesBuilder(keyspace);
        foreach (var key in keys)
            rows.Put(Records.Key(key).Span, Encoding.UTF8.GetBytes(value));
        return rows.Build();
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
