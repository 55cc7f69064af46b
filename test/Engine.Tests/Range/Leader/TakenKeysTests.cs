using System.Text;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Transactions;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>A range that has taken the keys below "m". Its node's clock is behind that of the sealed range.</summary>
public sealed class TakenKeysTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly Timestamp Present = Timestamp.FromParts(Start.ToUnixTimeMilliseconds(), 0);

    private static readonly RangeGrowth Growth = new(
        End: "m"u8.ToArray(),
        EmptyFrom: Present.Add(TimeSpan.FromHours(-1)),
        SealedAt: Present.Add(TimeSpan.FromMilliseconds(200)),
        FirstStart: "m"u8.ToArray()
    );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Its_writes_lie_above_the_seal(bool isMade)
    {
        using var made = Make(nameof(MergingFaults.GrowBelowSeal), isMade);
        Assert.Equal(!isMade, NewRig().Range.Write(RangeRig.Put("a", "1")).Version > Growth.SealedAt);
    }

    [Theory]
    [InlineData("a", false, true)]
    [InlineData("a", true, false)]
    [InlineData("m", false, false)]
    public void Every_read_refuses_the_past_of_the_taken_keys_alone(string key, bool isMade, bool isRefused)
    {
        using var made = Make(nameof(MergingFaults.ForgetThreshold), isMade);
        var rig = NewRig();
        var (leader, bytes) = (rig.Range.Leader, Encoding.UTF8.GetBytes(key));
        var follower = new FollowerReader(
            rig.Range.Acceptor,
            leader.Descriptor,
            KeyspacePartitioning.Range,
            "node1",
            "local"
        );

        Assert.All(ReadAt(Growth.EmptyFrom.Previous), failure =>
            Assert.Equal(isRefused ? Growth.EmptyFrom : null, failure?.GcThreshold)
        );
        Assert.All(ReadAt(Growth.EmptyFrom), Assert.Null);
        var expected = isRefused ? Growth.EmptyFrom : Timestamp.Zero;
        Assert.Equal(expected, Run(leader.HistoryAsync(new(bytes, Generation: 1))).GcThreshold);
        Assert.Equal(expected, Export(rig.Now).GcThreshold);

        Failure?[] ReadAt(Timestamp at)
        {
            var scan = new RangeScan(
                bytes,
                null,
                at,
                Limit: 1,
                Reverse: false,
                KeysOnly: false,
                MaxBytes: 100,
                Filter: null,
                Generation: 1
            );
            var changes = new RangeChanges
            {
                After = at,
                Start = bytes,
                Generation = 1,
            };
            var locks = rig.Work(rig.NewId(), at) with { ReadIntervals = [new(bytes, null)] };
            return
            [
                rig.Read(key, at).Failure,
                Run(leader.ScanAsync(scan)).Failure,
                Run(follower.ReadAsync(new(bytes, at, Generation: 1))).Failure,
                Run(follower.ScanAsync(scan)).Failure,
                Run(leader.ChangesAsync(changes, CancellationToken.None)).Failure,
                Export(at).Failure,
                rig.Refresh(at, rig.Now, key),
                rig.Commit(locks).Failure,
            ];
        }

        ExportPage Export(Timestamp at) =>
            Run(leader.ExportAsync(new(bytes, Timestamp.Max, Timestamp.Zero, at, ChangesOnly: false, Generation: 1)));

        T Run<T>(ValueTask<T> call) => rig.Flushed(call.AsTask());
    }

    [Theory]
    [InlineData("a", false, true)]
    [InlineData("a", true, false)]
    [InlineData("m", false, false)]
    public void A_transaction_that_the_sealed_range_may_have_aborted_writes_no_taken_key(
        string key,
        bool isMade,
        bool isRefused
    )
    {
        using var made = Make(nameof(MergingFaults.AdmitOldTransactions), isMade);
        var rig = NewRig();
        var request = new TransactRequest { Writes = [new("", RangeRig.Put(key, "1"), null)] };

        var commit = rig.Commit(rig.Work(new(Growth.SealedAt, 1001), rig.Now, RangeRig.Put(key, "1")));
        var transact = rig.Transact(request, new(Growth.SealedAt, 1002));

        Assert.Equal(isRefused ? ErrorCode.TransactionConflict : null, commit.Failure?.Code);
        Assert.Equal(isRefused ? ErrorCode.TransactionExpired : null, transact.Failure?.Code);
        Assert.True(rig.Transact(request).Committed);
    }

    [Theory]
    [InlineData("a", 60, false, true)]
    [InlineData("a", 60, true, false)]
    [InlineData("a", 5, false, false)]
    [InlineData("m", 60, false, false)]
    public void A_write_that_the_sealed_range_may_have_forgotten_is_not_repeated(
        string key,
        int seconds,
        bool isMade,
        bool isRefused
    )
    {
        using var made = Make(nameof(MergingFaults.AdmitOldWrites), isMade);
        var write = new RangeWrite([RangeRig.Put(key, "1")], Generation: 1)
        {
            Id = new(Present.Add(TimeSpan.FromSeconds(-seconds)), Sender: 1),
            IsRepetition = true,
        };
        Assert.Equal(isRefused, NewRig().Write(write).IsIdUnusable);
    }

    private static IDisposable? Make(string error, bool isMade) =>
        DeliberateErrors.Make(typeof(MergingFaults), isMade ? error : null);

    private static ParticipantRig NewRig() =>
        new(new RangeRig(new FaultyFileSystem(), new FakeTimeProvider(Start), growth: Growth));
}
