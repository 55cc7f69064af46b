using GrainDb.Engine.Memory;
using GrainDb.Engine.Tests.Memory;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>Eventual replicas on nodes whose memory is full.</summary>
public sealed class FullReplicaTests
{
    private readonly EventualTrio _trio = new(ConflictPolicy.LastWriterWins);

    public FullReplicaTests() =>
        _trio.Write("node1", ReplicaRig.Put("large", new string('v', 3000)), EventualLevel.All);

    [Fact]
    public void A_full_replica_coordinates_only_repetitions_and_deletes()
    {
        var stamp = new IdempotencyStamp("key", UInt128.One, default);
        var first = _trio.Write("node1", ReplicaRig.Put("a", "1"), EventualLevel.All, stamp: stamp);
        Squeeze.To(MemoryOf("node1"), 130);

        AssertRefused("b", Put("b", EventualLevel.One));
        AssertRefused("c", _trio.Write("node1", ReplicaRig.Delete("c"), EventualLevel.One).Failure);
        Assert.Equal(first.Dot, _trio.Write("node1", ReplicaRig.Put("a", "1"), EventualLevel.All, stamp: stamp).Dot);

        Assert.Null(_trio.Write("node1", ReplicaRig.Delete("large"), EventualLevel.All).Failure);
        Assert.Null(Put("b", EventualLevel.One));
    }

    [Fact]
    public void Stored_results_count_on_all_replicas()
    {
        const int Requests = 50;
        Assert.Null(Put("a", EventualLevel.All));
        var before = MemoryOf("node3").UsedBytes;

        for (var i = 0; i < Requests; i++)
        {
            var stamp = new IdempotencyStamp($"key{i}", UInt128.One, default);
            Assert.Null(_trio.Write("node1", ReplicaRig.Put("a", "v"), EventualLevel.All, stamp: stamp).Failure);
        }

        Assert.InRange(MemoryOf("node3").UsedBytes - before, Requests * 50, Requests * 1000);
    }

    [Fact]
    public void A_level_that_needs_full_replicas_is_refused_before_anything_is_written()
    {
        Squeeze.To(MemoryOf("node3"), 102);
        Assert.Null(Put("a", EventualLevel.All)); // its answer tells the coordinator

        AssertRefused("b", Put("b", EventualLevel.All));
        Assert.Null(Put("c", EventualLevel.Quorum));
        _trio.Time.Advance(TimeSpan.FromSeconds(2));
        AssertRefused("b", Put("b", EventualLevel.All));

        Squeeze.End(MemoryOf("node3"));
        _trio.Time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(Put("b", EventualLevel.All));
    }

    [Fact]
    public void An_exhausted_replica_takes_no_values_but_deletes_and_is_repaired_later()
    {
        Squeeze.To(MemoryOf("node3"), 130);

        Assert.Null(Put("a", EventualLevel.Quorum));
        Assert.True(_trio.StateAt("node3", "a").IsEmpty);

        Assert.Null(_trio.Write("node1", ReplicaRig.Delete("large"), EventualLevel.All).Failure);
        _trio.Exchange("node3", "node1");
        Assert.Equal(["v"], EventualTrio.Values(_trio.StateAt("node3", "a")));
    }

    [Theory]
    [InlineData("node3", true, true)]
    [InlineData("node3", false, false)]
    [InlineData("node2", true, false)]
    public void Only_a_move_does_without_an_exhausted_replica_that_leaves(string full, bool isForMove, bool isComplete)
    {
        _trio.Isolate(full);
        Assert.Null(Put("a", EventualLevel.Quorum));
        Assert.Null(_trio.Write(full, ReplicaRig.Put("b", "only there"), EventualLevel.One).Failure);
        _trio.Heal();
        Squeeze.To(MemoryOf(full), 130);
        var joint = _trio.Configuration with
        {
            Version = 2,
            Incoming = [EventualTrio.IdOf("node1"), EventualTrio.IdOf("node2")],
        };
        var repair = _trio.Repair("node1");
        repair.LeaversMayStayBehind = isForMove;

        var report = _trio.Run(repair.RunAsync(joint, CancellationToken.None));

        Assert.Equal(isComplete, report.IsComplete);
        Assert.True(_trio.StateAt(full, "a").IsEmpty);
        if (isComplete)
            Assert.Equal(["only there"], EventualTrio.Values(_trio.StateAt("node1", "b")));
    }

    private MemoryGuard MemoryOf(string node) => _trio.Replica(node).Options.Memory;

    private Failure? Put(string key, EventualLevel level) =>
        _trio.Write("node1", ReplicaRig.Put(key, "v"), level).Failure;

    private void AssertRefused(string key, Failure? failure)
    {
        Assert.True(failure is { Code: ErrorCode.MemoryFull, Outcome: Outcome.NotApplied }, $"{failure}");
        Assert.True(_trio.StateAt("node1", key).IsEmpty);
    }
}
