using System.Threading.Channels;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Cluster.Tests.Replication;

public sealed class SharedAppendsTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();
    private readonly SharedAppends _appends;

    public SharedAppendsTests() => _appends = new(CallAsync, maxCalls: 1, _time);

    [Fact]
    public async Task A_lone_append_leaves_at_once_and_those_behind_it_share_calls()
    {
        var lone = await OccupyAsync();
        var ranges = Enumerable.Range(1, SharedAppends.MaxPerCall + 2).ToList();
        var sent = ranges.ConvertAll(range => SendAsync(range));
        Assert.Equal(0, _calls.Reader.Count);

        lone.Answer();
        (await NextAsync(SharedAppends.MaxPerCall)).Answer();
        (await NextAsync(2)).Answer();

        Assert.Equal(ranges, (await Task.WhenAll(sent)).Select(answer => (int)answer!.DurableLsn.Value));
    }

    [Fact]
    public async Task Appends_to_a_far_node_wait_for_nothing()
    {
        await ExchangeAsync(SharedAppends.Near);

        AssertSentAlone(bytes: 1);
    }

    [Fact]
    public async Task A_node_whose_disk_has_become_slow_counts_as_far()
    {
        await ExchangeAsync(TimeSpan.Zero);
        await ExchangeAsync(SharedAppends.NearFor);

        AssertSentAlone(bytes: 1);
    }

    [Fact]
    public async Task Large_appends_wait_for_nothing()
    {
        await OccupyAsync();

        AssertSentAlone(SharedAppends.MaxSharedBytes + 1);
    }

    [Fact]
    public async Task A_late_call_holds_up_no_other_range()
    {
        await OccupyAsync();
        var behind = SendAsync(2);

        _time.Advance(SharedAppends.AnswerTimeout);
        (await NextAsync(1)).Answer();

        Assert.NotNull(await behind);
    }

    [Fact]
    public async Task A_slow_replica_is_asked_again_alone()
    {
        var lone = await OccupyAsync();
        var (slow, quick) = (SendAsync(2), SendAsync(3));
        lone.Answer();

        (await NextAsync(2)).Answer(except: 2);

        Assert.Equal(new Lsn(3), (await quick)!.DurableLsn);
        Assert.False(slow.IsCompleted);
        (await NextAsync(1)).Answer();
        Assert.Equal(new Lsn(2), (await slow)!.DurableLsn);
    }

    [Fact]
    public async Task A_failed_call_acknowledges_nothing_and_ends_the_sharing()
    {
        var lone = await OccupyAsync();
        var both = Task.WhenAll(SendAsync(2), SendAsync(3));
        lone.Answer();

        (await NextAsync(2)).SetException(new TimeoutException());

        Assert.All(await both, Assert.Null);
        AssertSentAlone(bytes: 1);
    }

    private void AssertSentAlone(int bytes)
    {
        _ = Task.WhenAll(SendAsync(2, bytes), SendAsync(3, bytes));
        Assert.Equal(2, _calls.Reader.Count);
    }

    private async Task ExchangeAsync(TimeSpan roundTrip)
    {
        var sent = SendAsync(1);
        _time.Advance(roundTrip);
        (await NextAsync(1)).Answer();
        await sent;
    }

    /// <summary>Returns the one call that may be under way to a near node.</summary>
    private async Task<Call> OccupyAsync()
    {
        await ExchangeAsync(TimeSpan.Zero);
        _ = SendAsync(1);
        Assert.True(_calls.Reader.TryRead(out var call));
        return call;
    }

    private Task<AppendAnswer?> SendAsync(int range, int bytes = 1)
    {
        var append = new RangeHeartbeat(
            new(range),
            new()
            {
                Replica = Guid.Empty,
                Epoch = new(1),
                Leader = Candidate.None,
                Records = new byte[bytes],
            }
        );
        return _appends.SendAsync(append, async () => (await CallAsync([append]))[0]);
    }

    private Task<AppendAnswer?[]> CallAsync(RangeHeartbeat[] appends)
    {
        var call = new Call(appends);
        _calls.Writer.TryWrite(call);
        return call.Task;
    }

    private async Task<Call> NextAsync(int appends)
    {
        var token = TestContext.Current.CancellationToken;
        var call = await _calls.Reader.ReadAsync(token).AsTask().WaitAsync(Hanging.Limit, token);
        Assert.Equal(appends, call.Length);
        return call;
    }

    private sealed class Call(RangeHeartbeat[] appends) : TaskCompletionSource<AppendAnswer?[]>
    {
        public int Length => appends.Length;

        public void Answer(int except = 0) =>
            SetResult(
                Array.ConvertAll(appends, each =>
                    each.Range.Value == except
                        ? null
                        : new AppendAnswer
                        {
                            Outcome = AppendOutcome.Accepted,
                            DurableLsn = new((ulong)each.Range.Value),
                        }
                )
            );
    }
}
