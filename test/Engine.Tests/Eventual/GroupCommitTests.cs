using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>What a flush does when memory runs out. It runs on a thread of the host, so it must not throw.</summary>
public sealed class GroupCommitTests : IDisposable
{
    private const string Done = "done";

    private readonly Queue<Action> _flushes = new();
    private readonly WriteAheadLog _log = WriteAheadLog.Open(
        ReplicaRig.Small,
        new FaultyFileSystem(),
        "/log",
        new RangeId(7),
        ReplicaRig.Id
    );
    private readonly GroupCommit<Batch> _commits;
    private string? _failsAt;

    public GroupCommitTests() =>
        _commits = new(
            _log,
            GroupCommitOptions.Default,
            flush =>
            {
                Allocate("schedule");
                _flushes.Enqueue(flush);
            },
            () =>
            {
                Allocate("begin");
                return new Batch();
            },
            _ => Allocate("show")
        );

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData("begin")]
    [InlineData("evaluate")]
    public async Task Before_the_write_only_that_batch_fails(string step)
    {
        _failsAt = step;
        Assert.Equal(nameof(InsufficientMemoryException), await RunAsync());
        Assert.Equal(Lsn.Zero, _log.LastLsn);

        _failsAt = null;
        Assert.Equal(Done, await RunAsync());
    }

    [Fact]
    public async Task After_the_write_the_outcome_is_unknown_and_nothing_builds_on_the_state()
    {
        _failsAt = "show";
        Assert.Equal(nameof(WalBrokenException), await RunAsync());

        _failsAt = null;
        Assert.Equal(nameof(Refusal), await RunAsync());
        Assert.True(_log.IsOutOfMemory);
        Assert.True(_commits.Close().IsCompleted);
    }

    [Fact]
    public async Task A_flush_that_cannot_be_scheduled_runs_at_once()
    {
        _failsAt = "schedule";

        Assert.Equal(Done, await RunAsync());
    }

    [Fact]
    public void An_answer_that_cannot_be_made_is_counted()
    {
        _ = OutOfMemory.TakeSwallowed(); // no other class of tests takes them
        _failsAt = "begin";
        var running = _commits.RunAsync<string>(new(1, Evaluate, _ => throw new InsufficientMemoryException()), _ =>
            ""
        );

        _flushes.Dequeue()();

        Assert.False(running.IsCompleted);
        Assert.NotEqual(0, OutOfMemory.TakeSwallowed());
    }

    private void Allocate(string step)
    {
        if (step == _failsAt)
            throw new InsufficientMemoryException();
    }

    private Task<string> RunAsync()
    {
        var running = _commits.RunAsync<string>(new(1, Evaluate, exception => exception.GetType().Name), _ =>
            nameof(Refusal)
        );
        while (_flushes.TryDequeue(out var flush))
            flush();
        Assert.True(running.IsCompleted);
        return running;
    }

    private string Evaluate(Batch batch)
    {
        batch.Records.Add(type: 1, flags: 0, Epoch.Zero, _log.LastLsn.Next, new Timestamp(1), [1]);
        Allocate("evaluate");
        return Done;
    }

    private sealed class Batch : IRecordBatch
    {
        public WalBatch Records { get; } = new();

        public void Dispose() => Records.Dispose();
    }
}
