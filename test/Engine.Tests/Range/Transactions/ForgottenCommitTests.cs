using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A range that had no room to remember a commit never says that the transaction had no effect.</summary>
public sealed class ForgottenCommitTests
{
    private readonly ParticipantRig _rig = new(RangeRig.New(new RangeCapacity { Commits = 2, Decisions = 2 }));

    [Fact]
    public void An_anchor_tells_no_client_of_the_abort_that_a_late_recovery_logged()
    {
        var work = LateAbortAtAnchor();

        Assert.False(_rig.Range.Leader.Decisions.TryFindOutcome(work.Transaction, out _));
        Assert.Equal(Outcome.Unknown, _rig.Fence(work.Transaction)?.Failure?.Outcome);
        Assert.Equal(Outcome.Unknown, _rig.Decide(work, aborts: true, isPrepared: false).Failure?.Outcome);
        Assert.Equal(Outcome.Unknown, _rig.CommitForOthers(work).Failure?.Outcome);
    }

    [Fact]
    public void Nor_is_a_whole_request_of_a_node_whose_clock_runs_ahead_made_twice()
    {
        var request = new TransactRequest { Writes = [new TransactWrite("", RangeRig.Put("a", "1"), null)] };
        var ahead = _rig.NewId(age: TimeSpan.FromMilliseconds(-100));
        Assert.True(_rig.Transact(request, ahead).Committed);
        Commit(age: TimeSpan.Zero);
        Commit(age: TimeSpan.Zero);

        Assert.Equal(Outcome.Unknown, _rig.Transact(request, ahead).Failure?.Outcome);
    }

    [Fact]
    public void A_second_attempt_does_not_take_its_own_idempotency_key_for_that_of_another_transaction()
    {
        var id = _rig.NewId();
        var work = _rig.Work(id, id.Began, RangeRig.Put("a", "1")) with { Idempotency = new("key", 1, default) };
        var commit = _rig.Commit(work).CommitTimestamp;
        Commit(age: TimeSpan.Zero);
        Commit(age: TimeSpan.Zero);

        Assert.Equal(new RangeCommitResult { CommitTimestamp = commit }, _rig.Commit(work));
    }

    [Fact]
    public void The_deliberate_error_of_trusting_that_abort_calls_a_commit_aborted()
    {
        using var made = DeliberateErrors.Make(typeof(TransactionFaults), nameof(TransactionFaults.TrustLateAbort));
        var work = LateAbortAtAnchor();

        Assert.Equal(Timestamp.Zero, _rig.Fence(work.Transaction)?.Outcome);
        Assert.Equal("1", _rig.Value("a"));
    }

    [Fact]
    public void Nor_does_a_participant_to_which_the_recovery_sent_it()
    {
        var (id, prepared) = _rig.Prepared(RangeRig.Put("a", "1"));
        _rig.Resolve(id, prepared);
        _rig.Abort(_rig.NewId());
        _rig.Abort(_rig.NewId());

        _rig.Abort(id);

        Assert.Null(_rig.Range.Replica.FindOutcome(id));
        Assert.Equal(new RangeDecision(), _rig.Fence(id));
    }

    [Fact]
    public void A_restart_knows_that_commits_are_missing_although_longer_transactions_after_them_have_expired()
    {
        var forgotten = Commit(age: TimeSpan.Zero);
        Commit(age: TimeSpan.FromSeconds(50));
        Commit(age: TimeSpan.FromSeconds(50));
        RestartFromCheckpoint();
        _rig.Range.Pass(TimeSpan.FromSeconds(90));
        _rig.Abort(_rig.NewId()); // its record lets outcomes expire

        RestartFromCheckpoint();

        Assert.False(_rig.Range.Leader.Decisions.TryFindOutcome(forgotten, out _));
    }

    /// <summary>Recovery met the intent, and its request arrives after the commit was settled and forgotten.</summary>
    private TransactionWork LateAbortAtAnchor()
    {
        var id = _rig.NewId();
        var work = _rig.Work(id, id.Began, RangeRig.Put("a", "1"));
        Assert.Null(_rig.CommitForOthers(work).Failure);
        _rig.Settle(id);
        Commit(age: TimeSpan.Zero);
        Commit(age: TimeSpan.Zero);
        Assert.Equal(Timestamp.Zero, _rig.Decide(work, aborts: true).Outcome);
        return work;
    }

    private TransactionId Commit(TimeSpan age)
    {
        var id = _rig.NewId(age);
        var work = _rig.Work(id, _rig.Now, RangeRig.Put("other", "1")) with { Deadline = TransactionDeadline.Of(id) };
        Assert.Null(_rig.Commit(work).Failure);
        return id;
    }

    private void RestartFromCheckpoint()
    {
        _rig.Range.Replica.Checkpoint(CancellationToken.None);
        _rig.Restart();
    }
}
