using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A commit is acknowledged while a range still has only its intent.</summary>
public sealed class AcknowledgedIntentTests
{
    private readonly ParticipantRig _rig = new();

    [Fact]
    public void A_history_waits_for_the_decision_and_shows_the_write()
    {
        var (id, prepared) = _rig.Prepared(RangeRig.Put("a", "1"));

        var history = BeginHistory("a");
        Assert.False(history.IsCompleted);
        _rig.Resolve(id, prepared.Next);

        Assert.Equal(prepared.Next, Assert.Single(_rig.Flushed(history).Versions).Version);
    }

    [Fact]
    public void A_page_of_the_history_waits_only_for_an_intent_that_may_commit_into_it()
    {
        var old = _rig.Range.Write(RangeRig.Put("a", "0")).Version;
        var (_, prepared) = _rig.Prepared(RangeRig.Put("a", "1"));

        Assert.Equal(old, Assert.Single(_rig.Flushed(BeginHistory("a", before: prepared)).Versions).Version);
        Assert.False(BeginHistory("a", before: prepared.Next).IsCompleted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_next_transaction_waits_for_an_older_one_that_is_decided(bool isAnchor)
    {
        _rig.Range.Recovery.Anchors = _ => Task.FromResult(false);
        var (last, prepared) = _rig.Prepared(RangeRig.Put("a", "1"));
        var commit = _rig.Now;
        var work = NextWrites("a");

        var committing = isAnchor ? _rig.BeginCommitForOthers(work, prepared) : null;
        var preparing = isAnchor ? null : _rig.BeginPrepare(work);
        _rig.Range.Flush();
        _rig.Resolve(last, commit);

        Assert.Null(isAnchor ? _rig.Flushed(committing!).Failure : _rig.Flushed(preparing!).Failure);
    }

    [Fact]
    public void The_decision_ends_the_waiting_for_a_silent_anchor()
    {
        _rig.Range.Recovery.Anchors = _ => new TaskCompletionSource<bool>().Task;
        var (last, prepared) = _rig.Prepared(RangeRig.Put("a", "1"));

        var preparing = _rig.BeginPrepare(NextWrites("a"));
        _rig.Resolve(last, prepared);

        Assert.Null(_rig.Flushed(preparing).Failure);
    }

    [Fact]
    public void An_anchor_that_stays_silent_makes_the_range_unavailable_and_is_no_conflict()
    {
        _rig.Range.Recovery.Anchors = _ => new TaskCompletionSource<bool>().Task;
        _rig.Prepared(RangeRig.Put("a", "1"));

        var preparing = _rig.BeginPrepare(NextWrites("a"));
        _rig.Range.Pass(TimeSpan.FromSeconds(4));

        var failure = preparing.Answered().Failure!;
        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (failure.Code, failure.Outcome));
    }

    [Fact]
    public void A_decision_that_is_being_logged_needs_no_anchor()
    {
        var (last, prepared) = _rig.Prepared(RangeRig.Put("a", "1"));
        _ = _rig.BeginResolve(last, prepared);

        Assert.Null(_rig.Prepare(NextWrites("a")).Failure);
    }

    [Fact]
    public void An_undecided_older_transaction_refuses_it_also_behind_a_decided_one()
    {
        var (decided, prepared) = _rig.Prepared(RangeRig.Put("a", "1"));
        _rig.Prepared(RangeRig.Put("b", "1"));
        _rig.Range.Recovery.Anchors = id => Task.FromResult(id != decided);

        var preparing = _rig.BeginPrepare(NextWrites("a", "b"));
        _rig.Resolve(decided, prepared);

        var failure = _rig.Flushed(preparing).Failure!;
        Assert.Equal((ErrorCode.TransactionConflict, ConflictReason.Undecided), (failure.Code, failure.Conflict));
    }

    [Fact]
    public void An_older_transaction_that_prepared_after_the_snapshot_refuses_it_without_a_question()
    {
        _rig.Range.Recovery.Anchors = _ => throw new InvalidOperationException("the anchor was asked");
        var older = _rig.NewId();
        var work = NextWrites("a");
        _rig.PreparedAt(_rig.Work(older, older.Began, RangeRig.Put("a", "1")));

        Assert.Equal(ErrorCode.TransactionConflict, _rig.Prepare(work).Failure!.Code);
    }

    private TransactionWork NextWrites(params string[] keys)
    {
        var id = _rig.NewId();
        return _rig.Work(id, id.Began, [.. keys.Select(key => RangeRig.Put(key, "2"))]);
    }

    private Task<HistoryResult> BeginHistory(string key, Timestamp before = default) =>
        _rig.Range.Leader.HistoryAsync(new RangeHistory(Records.Key(key), Generation: 1) { Before = before }).AsTask();
}
