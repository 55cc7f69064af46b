using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Transactions;
using Xunit;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A request over several ranges whose check fails asks whether it has taken effect before.</summary>
public sealed class ProbeTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly IdempotencyStamp Stamp = new("once", 4711, default) { FollowsUnanswered = true };

    private static readonly TransactRequest Add = new()
    {
        Checks = [new("ordered", "x"u8.ToArray(), CheckKind.NotExists, default, default)],
        Writes =
        [
            new("ordered", ObservedTransaction.Put("x", "1"), Increment: null),
            new("ordered", ObservedTransaction.Put("a", "1"), Increment: null),
        ],
        Idempotency = Stamp,
    };

    private readonly TransactionCluster _cluster = new(seed: 1);
    private readonly CoordinatingNode _node;

    public ProbeTests() => _node = _cluster.NextNode();

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(1, 100)]
    [InlineData(3, 100)]
    [InlineData(1, 60_000)] // the range must end the prepare by itself
    public void A_refusal_is_final_after_one_attempt_although_aborts_are_slow(int callers, int milliseconds)
    {
        _cluster.Put("ordered", "x", "taken");
        var slow = new ResolutionQueue(
            async (range, resolutions) =>
            {
                await Task.Delay(TimeSpan.FromMilliseconds(milliseconds), _node.Time);
                return await _node.Reach.ResolveAsync(range, resolutions);
            },
            _node.Host.Calls.Scheduler.Schedule,
            _node.Time
        );
        var (context, attempts) = (_node.Context with { Resolutions = slow }, 0);
        var refusal = new FinalRefusal(
            _node.Host.Requests.Refusals,
            Stamp,
            FinalRefusal.KeysOf(Add),
            context.Budget(Timeout)
        );

        var results = _cluster.Run(_node, () =>
            Task.WhenAll(
                Enumerable
                    .Range(0, callers)
                    .Select(_ => refusal.TransactAsync(AttemptAsync, CancellationToken.None).AsTask())
            )
        );

        Assert.All(results, result => Assert.Equal((false, true), (result.Committed, result.IsFinal)));
        Assert.Equal(callers, attempts);

        ValueTask<TransactResult> AttemptAsync()
        {
            attempts++;
            return new OneRequestTransaction(context, Add).RunAsync(Timeout, CancellationToken.None);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repetition_asks_the_range_that_has_its_stamp(bool stampsFirstWrite)
    {
        // A scan needs a snapshot, so no range sees the stamp before the check has failed.
        var request = Add with
        {
            Reads = [new("ordered", default, IsScan: true, End: null, Limit: 1)],
            StampsFirstWrite = stampsFirstWrite,
        };

        var (first, again) = (Run(), Run());

        Assert.Equal((true, first.CommitTimestamp), (again.Committed, again.CommitTimestamp));

        TransactResult Run() =>
            _cluster.Run(_node, () =>
                new OneRequestTransaction(_node.Context, request).RunAsync(Timeout, CancellationToken.None).AsTask()
            );
    }
}
