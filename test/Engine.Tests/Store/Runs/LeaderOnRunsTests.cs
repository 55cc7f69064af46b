using GrainDb.Engine.Changes;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>Requests whose reads need the disk.</summary>
public sealed class LeaderOnRunsTests
{
    private readonly RangeRig _rig = RangeRig.New();

    [Fact]
    public void A_write_that_waits_for_its_fetch_holds_nobody_up_and_then_checks_again()
    {
        var first = _rig.Write(RangeRig.Put("k", "1")).Version;
        _rig.Replica.Flush();
        var ifUnchanged = new WriteCondition(ConditionKind.VersionEquals, first);

        Task<WriteResult>[] both =
        [
            _rig.Begin(RangeRig.Put("k", "2", ifUnchanged)),
            _rig.Begin(RangeRig.Put("k", "3", ifUnchanged)),
        ];

        Assert.Null(_rig.Leader.TryRead(new("k"u8.ToArray(), default, 1)));
        Assert.False(_rig.BeginRead("z").Answered().Found);
        _rig.Flush();
        Assert.Equal([null, ErrorCode.VersionMismatch], both.Select(write => write.Answered().Failure?.Code));
        Assert.Equal(("2", "1"), (_rig.Read("k"), _rig.Read("k", first)));
    }

    [Fact]
    public void The_only_replica_refuses_just_the_keys_of_a_damaged_block()
    {
        _rig.Write([.. Enumerable.Range(10, 40).Select(key => RangeRig.Put($"k{key}", "v"))]);
        _rig.Replica.Flush();
        _rig.Disk.FlipBit($"/range/{WalFileNames.Run(1)}", 0, 0);

        var reading = _rig.BeginRead("k10");

        Assert.Equal("v", _rig.Read("k49"));
        Assert.Equal(ErrorCode.Corruption, reading.Answered().Failure?.Code);
        Assert.Equal(
            ErrorCode.Corruption,
            _rig.Write(RangeRig.Put("k10", "w", new(ConditionKind.NotExists, default))).Failure?.Code
        );
    }

    [Fact]
    public void Writes_wait_for_merges_and_are_refused_after_a_second()
    {
        for (var run = 0; run <= MergePolicy.MaxRuns; run++)
        {
            _rig.Write(RangeRig.Put($"k{run}", "v"));
            _rig.Replica.Flush();
        }

        var refused = _rig.Begin(RangeRig.Put("a", "v"));
        _rig.Pass(TimeSpan.FromSeconds(0.9));
        var taken = _rig.Begin(RangeRig.Put("b", "v"));
        _rig.Pass(TimeSpan.FromSeconds(0.3));
        _rig.Replica.Options.Runs!.Merge(() => null, CancellationToken.None);
        _rig.Pass(TimeSpan.FromSeconds(0.3));

        Assert.True(refused.Answered().Failure is { Code: ErrorCode.Overloaded, Outcome: Outcome.NotApplied });
        Assert.Null(taken.Answered().Failure);
    }

    [Theory, OnlyInCi]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(500)]
    public void A_feed_that_catches_up_gets_the_same_from_runs(int maxChanges)
    {
        for (var round = 0; round < 40; round++)
        {
            var keys = Enumerable.Range(round, round % 10 == 9 ? 60 : 1);
            _rig.Write([
                .. keys.Select(key => RangeRig.Put($"k{key}", $"{round}", timeToLive: TimeSpan.FromSeconds(0.55))),
            ]);
            _rig.Pass(TimeSpan.FromSeconds(0.1));
        }

        _rig.Pass(TimeSpan.FromSeconds(1));
        var inMemory = Follow(maxChanges);
        _rig.Replica.Flush();

        Assert.InRange(inMemory.Count, 500, 600);
        Assert.Equal(inMemory, Follow(maxChanges));
    }

    private List<string> Follow(int maxChanges)
    {
        var (merger, end, changes) = (new ChangeMerger(default, 1), _rig.Clock.Now(), new List<string>());
        while (merger.Position.CompleteUpTo < end)
        {
            var request = new RangeChanges
            {
                After = merger.FrontierOf(0),
                ExpiredKey = merger.ExpiredKeyOf(0),
                WithExpiries = true,
                MaxChanges = maxChanges,
                Generation = 1,
            };
            var asking = _rig.Leader.ChangesAsync(request, CancellationToken.None).AsTask();
            _rig.Flush();
            merger.Add(0, asking.Answered());
            foreach (var (_, change) in merger.Take(1000, 1 << 20))
                changes.Add(
                    $"{change.Version} {change.Previous} "
                        + Convert.ToHexString([.. change.Key.Span, .. change.Value.Span])
                );
        }

        return changes;
    }
}
