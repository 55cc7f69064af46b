using GrainDb.Engine.Replicas;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Cluster.Tests.Hosting;

public sealed class CheckpointQueueTests
{
    private const long VerySlow = 1; // byte per second

    private readonly CheckpointQueue _turn;
    private readonly TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<string> _written = [];

    public CheckpointQueueTests() => _turn = new CheckpointQueue(Write, PoolScheduler.Instance, TimeProvider.System);

    [Fact]
    public async Task WhoeverWaitsForOneMakesTheSlowOneHurryAndHasHisOwnBehindIt()
    {
        var slow = _turn.WhenDueAsync(() => VerySlow, CancellationToken.None);
        await _begun.Task;

        Assert.Equal(new Lsn(2), await _turn.NowAsync());
        await slow;

        Assert.Equal(["slow", "at full speed"], _written);
    }

    [Fact]
    public async Task OneThatIsDueIsLeftOutWhileAnotherIsBeingWritten()
    {
        var slow = _turn.WhenDueAsync(() => VerySlow, CancellationToken.None);
        await _begun.Task;

        await _turn.WhenDueAsync(() => VerySlow, CancellationToken.None);
        await _turn.CloseAsync();
        await slow;

        Assert.Equal(["slow, ended"], _written);
    }

    [Fact]
    public async Task ClosingEndsTheSlowOneAndComesBehindIt()
    {
        var slow = _turn.WhenDueAsync(() => VerySlow, CancellationToken.None);
        await _begun.Task;

        await _turn.CloseAsync();
        Assert.Equal(["slow, ended"], _written);

        Assert.Null(await _turn.NowAsync());
        await _turn.WhenDueAsync(() => VerySlow, CancellationToken.None);
        await slow;
        Assert.Equal(["slow, ended"], _written);
    }

    [Fact]
    public async Task ANodeThatStopsDoesNotWaitForIt()
    {
        using var stopping = new CancellationTokenSource();
        var slow = _turn.WhenDueAsync(() => VerySlow, stopping.Token);
        await _begun.Task;

        await stopping.CancelAsync();
        await slow;

        Assert.Equal(["slow, ended"], _written);
        Assert.Equal(new Lsn(2), await _turn.NowAsync());
    }

    private Lsn? Write(CheckpointPace? pace, CancellationToken token)
    {
        if (pace is null)
        {
            _written.Add("at full speed");
            return new Lsn(2);
        }

        _begun.SetResult();
        pace.Written(1_000_000); // eleven days
        _written.Add(token.IsCancellationRequested ? "slow, ended" : "slow");
        return new Lsn(1);
    }
}
