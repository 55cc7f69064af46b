using System.Buffers;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Disks;
using static GrainDb.Engine.Tests.Leader.RangeRig;

namespace GrainDb.Engine.Tests.Leader;

public sealed class OutOfMemoryTests
{
    private readonly RangeRig _rig = New();

    [Fact]
    public async Task A_half_applied_record_is_never_read_and_is_whole_after_opening_again()
    {
        var writing = _rig.Begin(Put("a", "1"), Put("b", "2"));

        _rig.DamageNewestProposal(payload =>
            new FailingMemory(payload.ToArray()) { FailsOnce = () => _rig.Replica.GetFigures().Versions > 0 }.Memory
        );
        _rig.Flush();

        Assert.Equal(ErrorCode.OutcomeUnknown, (await writing).Failure?.Code);
        AssertRefused((await _rig.BeginRead("a")).Failure);
        AssertRefused(_rig.Write(Put("c", "3")).Failure);
        Assert.Null(_rig.Replica.Checkpoint(CancellationToken.None));
        Assert.Equal(0, _rig.Replica.GetFigures().Versions);
        var again = OpenAgain();
        Assert.Equal(("1", "2", null), (again.Read("a"), again.Read("b"), again.Read("c")));
    }

    [Fact]
    public async Task A_follower_that_cannot_apply_a_record_serves_nothing()
    {
        _rig.Write(Put("a", "1"));
        using var payload = new FailingMemory(new byte[16]);
        var (replica, now) = (_rig.Replica, _rig.Clock.Now());
        var record = new WalRecord(
            RangeRecordType.Write,
            Flags: 0,
            _rig.Leader.Epoch,
            replica.AppliedLsn.Next,
            now,
            payload.Memory
        );

        payload.Fails = true;
        lock (replica.Gate)
            Assert.Throws<InsufficientMemoryException>(() => replica.Apply(record));

        var reader = new FollowerReader(_rig.Acceptor, Descriptor, default, "node1", "local");
        Assert.Equal(ErrorCode.Unavailable, reader.Read(new RangeRead("a"u8.ToArray(), now, 1)).Failure?.Code);
        AssertRefused((await _rig.BeginRead("a")).Failure);
        Assert.Equal(OutOfMemory.Reason, replica.BrokenReason);
    }

    [Fact]
    public async Task A_leader_whose_state_was_dropped_ends_at_its_next_tick_and_answers_waiting_writes()
    {
        var writing = _rig.Begin(Put("a", "1"));

        _rig.Replica.DropState();
        _rig.Leader.Tick();

        Assert.True(_rig.Leader.Ended.IsCompleted);
        AssertRefused((await writing).Failure);
        Assert.Null(OpenAgain().Read("a"));
    }

    [Fact]
    public void A_checkpoint_that_has_begun_takes_nothing_from_a_dropped_state()
    {
        _rig.Write(Put("a", "1"));
        _rig.Disk.Faults = _ =>
        {
            _rig.Replica.DropState();
            return DiskFault.None;
        };

        Assert.Throws<InsufficientMemoryException>(() => _rig.Replica.Checkpoint(CancellationToken.None));

        Assert.Equal(default, _rig.Replica.Log.CheckpointLsn);
    }

    [Fact]
    public void Memory_that_runs_out_in_any_disk_operation_of_a_write_is_no_corruption()
    {
        var value = new string('v', 1000); // the log needs new segments
        for (var failing = 0; failing < 30; failing++)
        {
            var (rig, left) = (New(), failing);
            rig.Disk.Faults = _ => left-- == 0 ? throw new InsufficientMemoryException() : DiskFault.None;

            var results = Enumerable.Range(0, 20).Select(key => rig.Write(Put($"k{key}", value))).ToList();

            AssertRefused(results[^1].Failure);
            var again = rig.Restart(rig.Disk.AfterProcessKill());
            foreach (var (key, result) in results.Index())
            {
                if (result.Failure?.Code != ErrorCode.OutcomeUnknown)
                    Assert.Equal(result.Failure is null ? value : null, again.Read($"k{key}"));
                if (result.Failure is { Code: not ErrorCode.OutcomeUnknown } refusal)
                    AssertRefused(refusal);
            }
        }
    }

    private static void AssertRefused(Failure? failure)
    {
        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (failure?.Code, failure?.Outcome));
        Assert.Contains("ran out of memory", failure!.Detail, StringComparison.Ordinal);
    }

    private RangeRig OpenAgain()
    {
        _rig.Acceptor.Dispose();
        return _rig.Restart(_rig.Disk);
    }

    /// <summary>Bytes at whose use memory runs out.</summary>
    private sealed class FailingMemory(byte[] bytes) : MemoryManager<byte>
    {
        public bool Fails { get; set; }

        /// <summary>It also fails as soon as this is true.</summary>
        public Func<bool> FailsOnce { get; init; } = () => false;

        public override Span<byte> GetSpan() => Fails || FailsOnce() ? throw new InsufficientMemoryException() : bytes;

        public override MemoryHandle Pin(int elementIndex = 0) => throw new NotSupportedException();

        public override void Unpin() { }

        protected override void Dispose(bool disposing) { }
    }
}
