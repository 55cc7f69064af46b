using GrainDb.Engine.Replication;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>The record that resolves a commit waits for another record, unless somebody needs it.</summary>
public sealed class LingeringTests
{
    private readonly ParticipantRig _rig = new(
        new RangeRig(
            new FaultyFileSystem(),
            new FakeTimeProvider(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero)),
            lingers: true
        )
    );

    [Fact]
    public void A_commit_is_confirmed_only_when_its_record_has_left_with_the_next_write()
    {
        var resolving = Resolve("a");
        Assert.False(resolving.IsCompleted);

        Assert.Null(_rig.Write(Put("b")).Failure);

        Assert.Null(resolving.Answered());
        _rig.Restart();
        Assert.Equal("new", _rig.Value("a"));
    }

    [Fact]
    public void Without_another_record_it_leaves_when_its_time_is_over()
    {
        var resolving = Resolve("a");
        _rig.Range.Time.Advance(ReplicationOptions.Default.LongestLinger - TimeSpan.FromMilliseconds(1));
        _rig.Range.Flush();
        Assert.False(resolving.IsCompleted);

        _rig.Range.Time.Advance(TimeSpan.FromMilliseconds(1));

        Assert.Null(_rig.Flushed(resolving));
    }

    [Fact]
    public void An_abort_leaves_at_once_and_takes_a_lingering_commit_along()
    {
        var (aborted, _) = _rig.Prepared(RangeRig.Put("b", "new"));
        var resolving = Resolve("a");

        _rig.Abort(aborted);

        Assert.Null(resolving.Answered());
    }

    [Theory]
    [InlineData("get")]
    [InlineData("scan")]
    [InlineData("snapshot")]
    [InlineData("feed")]
    public void A_read_that_needs_the_record_does_not_wait_for_its_time(string read)
    {
        var before = _rig.Now;
        _ = Resolve("a");

        var found = read switch
        {
            "get" => _rig.Read("a").Found ? 1 : 0,
            "scan" => _rig.Scan().Items.Count,
            "snapshot" => _rig.Scan(asOf: _rig.Now).Items.Count,
            _ => _rig.Flushed(Watch(before)).Changes.Count,
        };

        Assert.Equal(1, found);
    }

    [Fact]
    public void After_a_read_has_waited_a_bounded_number_of_records_leave_at_once()
    {
        _ = Resolve("a");
        _rig.Scan();

        for (var i = 0; i < ReplicatedLog.PromptRecords; i++)
            Assert.Null(Resolve($"k{i}").Answered());

        Assert.False(Resolve("last").IsCompleted);
    }

    [Fact]
    public void Nothing_lingers_however_long_a_feed_has_waited()
    {
        var watching = Watch(_rig.Now, start: "z");
        _rig.Range.Flush();

        for (var i = 0; i <= ReplicatedLog.PromptRecords; i++)
            Assert.Null(Resolve($"k{i}").Answered());

        Assert.False(watching.IsCompleted);
    }

    private static RangeWrite Put(string key) => new([RangeRig.Put(key, "new")], Generation: 1);

    /// <summary>Prepares a write, and sends the decision that it has committed.</summary>
    private Task<Failure?> Resolve(string key)
    {
        var (id, prepared) = _rig.Prepared(RangeRig.Put(key, "new"));
        var resolving = _rig.BeginResolve(id, prepared);
        _rig.Range.Flush();
        return resolving;
    }

    private Task<RangeChangesResult> Watch(Timestamp after, string start = "a") =>
        _rig
            .Range.Leader.Changes.ReadAsync(
                new RangeChanges
                {
                    After = after,
                    Generation = 1,
                    Start = Records.Key(start).ToArray(),
                    Wait = TimeSpan.FromSeconds(5),
                },
                TestContext.Current.CancellationToken
            )
            .AsTask();
}
