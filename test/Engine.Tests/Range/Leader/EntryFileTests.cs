using System.Text;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>The leader's rules for the entries of a build.</summary>
public sealed class EntryFileTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly byte[] Entries = Pack("a", "b", "c");

    [Fact]
    public void Entries_are_durable_at_their_own_timestamp_and_later_writes_lie_above_it()
    {
        var rig = New();
        var at = rig.Clock.Now().Add(TimeSpan.FromMilliseconds(50)); // from the clock of another node

        Assert.Null(Add(rig, Entries, at));

        Assert.True(rig.Write(RangeRig.Delete("b")).Version > at);
        rig = rig.Restart(rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
        Assert.Equal(
            ("", null, "", null),
            (rig.Read("a"), rig.Read("b"), rig.Read("b", at), rig.Read("b", at.Previous))
        );
    }

    [Fact]
    public void A_late_request_brings_no_deleted_entry_back()
    {
        var rig = New();
        var at = rig.Clock.Now();
        Add(rig, Entries, at);
        rig.Write(RangeRig.Delete("b"));

        Assert.Null(Add(rig, Entries, at));

        Assert.Equal(("", null), (rig.Read("a"), rig.Read("b")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_threshold_refuses_entries_as_soon_as_it_is_proposed(bool isApplied)
    {
        var rig = New();
        var at = rig.Clock.Now();
        Add(rig, Entries, at);
        rig.Write(RangeRig.Delete("b"));
        _ = rig.Leader.Retention.RaiseThresholdAsync(rig.Clock.Now());
        if (isApplied)
            rig.Flush();

        Assert.Equal(ErrorCode.SnapshotTooOld, Add(rig, Entries, at)?.Code);
    }

    [Fact]
    public void Keys_of_a_merged_range_take_no_entries_from_before_its_seal()
    {
        var sealedAt = Timestamp.FromParts(Start.ToUnixTimeMilliseconds() - 1000, 0);
        var rig = New(new(End: [(byte)'b'], EmptyFrom: Timestamp.Zero, sealedAt, FirstStart: []));

        Assert.Equal(ErrorCode.SnapshotTooOld, Add(rig, Entries, sealedAt)?.Code);
        Assert.Null(Add(rig, Entries, sealedAt.Next));
    }

    [Fact]
    public void Malformed_entries_and_other_keyspaces_log_nothing()
    {
        var (rig, other) = (New(), RangeRig.New());
        var last = rig.Replica.Log.LastLsn;
        byte[][] malformed =
        [
            [],
            [1],
            [0, 0],
            Entries[..^1],
            Pack("b", "a"),
            Pack("a", "a"),
            Pack("\0"),
            new byte[6 << 20],
        ];

        Assert.All(malformed, keys => Assert.Equal(ErrorCode.InvalidRequest, Add(rig, keys, rig.Clock.Now())?.Code));
        Assert.Equal(ErrorCode.InvalidRequest, Add(rig, Entries, Timestamp.Max)?.Code);
        Assert.Equal(ErrorCode.InvalidRequest, Add(other, Entries, other.Clock.Now())?.Code);
        Assert.Equal(last, rig.Replica.Log.LastLsn);
    }

    private static RangeRig New(RangeGrowth? growth = null) =>
        new(new(), new FakeTimeProvider(Start), growth: growth, keyspace: SystemNames.IndexPrefix + "test");

    private static byte[] Pack(params string[] keys) =>
        [.. keys.SelectMany(IEnumerable<byte> (key) => [(byte)key.Length, 0, .. Encoding.UTF8.GetBytes(key)])];

    private static Failure? Add(RangeRig rig, byte[] keys, Timestamp at)
    {
        var adding = rig.Leader.AddEntriesAsync(new(keys, at, Generation: 1)).AsTask();
        rig.Flush();
        Assert.True(adding.IsCompleted);
        return adding.Result;
    }
}
