using System.Text;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>The queue on a log that nobody flushes: the test says what is committed.</summary>
public sealed class ProposalQueueTests
{
    private readonly RangeRig _rig = RangeRig.New();
    private readonly ProposalQueue _queue;

    public ProposalQueueTests()
    {
        _rig.Write(RangeRig.Put("k", "old"));
        var leadership = new Leadership(_rig.Acceptor, _rig.NewOptions());
        var log = new ReplicatedLog(
            _rig.Acceptor,
            new RangeRig.NoPeers(),
            _rig.Leader.Epoch,
            _rig.Leader.Candidate,
            _ => { },
            _rig.Time,
            new Unconcerned()
        );
        lock (_rig.Replica.Gate)
            leadership.Open(log, _rig.Clock.Now());
        _queue = new ProposalQueue(leadership);
    }

    [Fact]
    public void An_answer_waits_for_the_records_that_were_proposed_before_it_and_for_no_other()
    {
        using var gate = _rig.Replica.Gate.EnterScope();
        var first = Propose("a");
        var answer = _queue.Answer(new WriteResult { Existed = true }, dependsOnProposal: true).AsTask();
        var second = Propose("b");

        var applied = Commit(first.Lsn);

        Assert.Same(first, applied[0]);
        Assert.Same(answer, applied[1].Task);
        Assert.Equal(2, applied.Count);
        Assert.False(answer.IsCompleted, "who applies completes it, without the gate");
        Assert.Equal([second], Commit(second.Lsn));
    }

    [Fact]
    public void The_oldest_record_is_the_first_that_is_not_applied()
    {
        using var gate = _rig.Replica.Gate.EnterScope();
        var first = Propose("a");
        _ = _queue.WhenCommitted();
        var second = Propose("b");

        Assert.Equal(first.Timestamp, _queue.OldestRecord);
        Commit(first.Lsn);
        Assert.Equal(second.Timestamp, _queue.OldestRecord);
        Commit(second.Lsn);
        Assert.Null(_queue.OldestRecord);
        Assert.True(_queue.WhenCommitted().IsCompleted);
    }

    [Fact]
    public void The_newest_version_of_a_key_is_proposed_until_the_last_of_its_proposals_is_applied()
    {
        using var gate = _rig.Replica.Gate.EnterScope();
        var first = Propose("k");
        var second = Propose("k");

        Assert.Equal(new NewestVersion(second.Timestamp, Exists: true, IsProposed: true), Newest("k"));
        Commit(first.Lsn);
        Assert.Equal(new NewestVersion(second.Timestamp, Exists: true, IsProposed: true), Newest("k"));
        Commit(second.Lsn);
        Assert.Equal(new NewestVersion(second.Timestamp, Exists: true, IsProposed: false), Newest("k"));
    }

    [Fact]
    public void What_the_log_gives_up_is_unknown_where_others_have_it_and_leaves_nothing_behind()
    {
        using var gate = _rig.Replica.Gate.EnterScope();
        var old = Newest("k");
        var sent = Propose("k");
        var repeated = _queue.Repeat(sent, new WriteResult());
        var seen = _queue.Answer(new WriteResult(), dependsOnProposal: true).AsTask();
        var notSent = Propose("k");
        var unknown = Failure.Unknown(ErrorCode.OutcomeUnknown, "sent");
        var refused = Failure.NotApplied(ErrorCode.Unavailable, "not sent");

        foreach (var proposal in _queue.TakeAll(notSent.Lsn, unknown, refused))
            proposal.Complete();

        Assert.Equal(
            [unknown, unknown, refused, refused],
            new[] { sent.Task, repeated, seen, notSent.Task }.Select(task => task.Answered().Failure)
        );
        Assert.Equal(old, Newest("k"));
        Assert.False(_queue.HasRecords);
        Assert.Empty(Commit(notSent.Lsn));
    }

    private Proposal Propose(string key)
    {
        var at = _rig.Clock.Now();
        KeyWrite[] writes = [RangeRig.Put(key, "new")];
        RangeWriteCodec.Encode(writes, at, _queue.NewPayload());
        return _queue.Propose(
            RangeRecordType.Write,
            at,
            _queue.TakePayload(),
            writes,
            new WriteResult { Version = at }
        )!;
    }

    private List<Proposal> Commit(Lsn committed)
    {
        var applied = new List<Proposal>();
        while (_queue.TryApplyNext(committed, out var proposal))
            applied.Add(proposal);
        return applied;
    }

    private NewestVersion Newest(string key) => _queue.FindNewest(Encoding.UTF8.GetBytes(key), _rig.Clock.Now());

    private sealed class Unconcerned : IReplicatedLogObserver
    {
        public Action? OnCommitted(Lsn first, Lsn last) => throw new InvalidOperationException("nobody flushes");

        public void OnFailed(Exception exception, Lsn firstNotCommitted, Lsn firstNotSent) =>
            throw new InvalidOperationException("nobody flushes");
    }
}
