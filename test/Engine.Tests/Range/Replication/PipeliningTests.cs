using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;
using static GrainDb.Engine.Tests.Replication.TrioSteps;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>A leader whose followers are far.</summary>
public sealed class PipeliningTests
{
    private const int RoundTrip = 100;

    private readonly ReplicaTrio _trio = new() { RoundTrip = TimeSpan.FromMilliseconds(RoundTrip) };
    private readonly RangeLeader _leader;

    public PipeliningTests()
    {
        _leader = Start(_trio, "node1");
        Write(_trio, _leader, "first", "1");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [InlineData(200)]
    public void Each_write_waits_for_one_round_trip(int writers)
    {
        var waiting = new Queue<(Task<WriteResult> Write, int Began)>();
        var appends = _trio.Appends;
        for (var now = 0; now < 10 * RoundTrip; now++)
        {
            while (waiting.Count < Math.Min(writers, now))
                waiting.Enqueue((Begin(), now));
            Pass(1);
            while (waiting.TryPeek(out var oldest) && oldest.Write.IsCompleted)
                Assert.Null(_trio.Run(waiting.Dequeue().Write).Failure);
            Assert.All(waiting, each => Assert.InRange(now - each.Began, 0, RoundTrip * 1.1));
        }
        Assert.InRange(_trio.Appends - appends, 1, 2 * 10 * 20);
    }

    [Fact]
    public void An_append_that_overtakes_another_is_sent_again_and_costs_no_vote()
    {
        var first = Begin();
        Pass(10);
        _trio.RoundTrip /= 2;
        var second = Begin();
        Pass(RoundTrip - 20);
        Assert.False(first.IsCompleted || second.IsCompleted);

        Pass(RoundTrip);

        Assert.All([first, second], write => Assert.Null(_trio.Run(write, milliseconds: 0).Failure));
        Assert.DoesNotContain(_trio.LastAppends.Values, append => append.HasForgotten);
    }

    [Fact]
    public void A_full_disk_refuses_only_what_was_not_sent()
    {
        var sent = Begin();
        Pass(10);
        _trio.Disks["node1"].CapacityBytes = 0;
        var refused = _trio.Begin(
            _leader,
            [.. Enumerable.Range(0, 9).Select(key => RangeRig.Put($"large{key}", new string('v', 1000)))]
        );

        Assert.Null(_trio.Run(sent).Failure);
        Assert.Equal(Outcome.NotApplied, _trio.Run(refused).Failure?.Outcome);

        _trio.Disks["node1"].CapacityBytes = long.MaxValue;
        _trio.Pass(500);
        Assert.Null(Write(_trio, _leader, "later", "1").Failure);
        Assert.Equal(("1", null), (Read(_trio, _leader, "key"), Read(_trio, _leader, "large0")));
    }

    [Fact]
    public void A_leader_without_answers_stops_sending_and_knows_what_it_has_not_sent()
    {
        _trio.RoundTrip = TimeSpan.FromHours(1);
        var writes = new List<Task<WriteResult>>();
        for (var i = 0; i < ReplicatedLog.MaxPipelined + 5; i++)
        {
            writes.Add(Begin());
            Pass(10);
        }

        _trio.Run(Dispose(_leader), 20_000);

        var outcomes = writes.ConvertAll(write => _trio.Run(write, 20_000).Failure?.Outcome);
        Assert.All(outcomes[..^5], outcome => Assert.Equal(Outcome.Unknown, outcome));
        Assert.All(outcomes[^5..], outcome => Assert.Equal(Outcome.NotApplied, outcome));
    }

    [Fact]
    public void A_newcomer_becomes_a_voter_although_batches_are_always_under_way()
    {
        ReplicaDescriptor[] voters = [.. ReplicaTrio.Configuration.Voters[..2], _trio.Add("node4")];
        var change = _leader.ChangeMembershipAsync(
            voters,
            TimeSpan.FromSeconds(5),
            TestContext.Current.CancellationToken
        );

        for (var i = 0; i < 200; i++)
        {
            _ = Begin();
            Pass(10);
        }

        Assert.Null(_trio.Run(change, milliseconds: 0));
        Assert.True(_leader.IsCaughtUp(voters[2].Id)); // splits and handovers wait for this
    }

    private Task<WriteResult> Begin() => _trio.Begin(_leader, RangeRig.Put("key", "1"));

    private void Pass(int milliseconds)
    {
        for (var i = 0; i < milliseconds; i++)
        {
            _trio.Work();
            _trio.Time.Advance(TimeSpan.FromMilliseconds(1));
            _leader.Tick();
            _trio.Work();
        }
    }
}
