using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>
/// A partial change keeps what it does not change: of an increment that is the expiry, and the media type.
/// </summary>
public sealed class KeptExpiryTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly ParticipantRig _rig = new();

    [Fact]
    public void An_increment_leaves_expiry_and_media_type_as_they_are()
    {
        _rig.Range.Write(RangeRig.Put("hits", "1", timeToLive: Minute));
        var before = _rig.Read("hits");
        Assert.False(before.ExpiresAt!.Value.IsZero);

        _rig.Range.Pass(Minute / 2);
        Assert.Equal(2, _rig.Transact(Incrementing("hits")).Increments[0]);
        var after = _rig.Read("hits");
        Assert.Equal((before.ExpiresAt, before.ContentType), (after.ExpiresAt, after.ContentType));

        _rig.Restart();
        Assert.Equal(before.ExpiresAt, _rig.Read("hits").ExpiresAt);
        _rig.Range.Pass(Minute);
        Assert.Null(_rig.Value("hits"));
    }

    [Fact]
    public void Increments_that_are_proposed_together_keep_the_expiry_too()
    {
        var creating = _rig.BeginTransact(Incrementing("hits", Minute));
        var following = _rig.BeginTransact(Incrementing("hits", Minute * 2));
        _rig.Range.Flush();

        Assert.Equal((1L, 2L), (creating.Answered().Increments[0], following.Answered().Increments[0]));
        Assert.Equal(creating.Answered().CommitTimestamp.Add(Minute), _rig.Read("hits").ExpiresAt);
    }

    [Fact]
    public void The_time_to_live_of_an_increment_is_for_the_key_that_it_creates()
    {
        _rig.Range.Write(RangeRig.Put("forever", "1"));
        _rig.Transact(Incrementing("forever", Minute));
        Assert.Equal(Timestamp.Zero, _rig.Read("forever").ExpiresAt);

        var first = _rig.Transact(Incrementing("hits", Minute));
        _rig.Range.Pass(Minute / 2);
        _rig.Transact(Incrementing("hits", Minute));
        Assert.Equal(first.CommitTimestamp.Add(Minute), _rig.Read("hits").ExpiresAt);

        _rig.Range.Pass(Minute);
        Assert.Equal(1, _rig.Transact(Incrementing("hits", Minute)).Increments[0]);
    }

    /// <summary>
    /// Over several ranges one commits and the others prepare; when they hear of the commit does not matter.
    /// </summary>
    [Fact]
    public void A_kept_expiry_does_not_depend_on_the_commit()
    {
        var expiry = _rig.Now.Add(Minute);
        var kept = RangeRig.Put("k", "2").Expiring(expiry, _rig.Now);
        var (id, _) = _rig.Prepared(kept);
        _rig.Range.Pass(TimeSpan.FromSeconds(5));
        _rig.Resolve(id, _rig.Now);
        Assert.Equal(expiry, _rig.Read("k").ExpiresAt);

        var committing = _rig.NewId();
        Assert.Null(_rig.Commit(_rig.Work(committing, committing.Began, kept with { Key = Records.Key("l") })).Failure);
        Assert.Equal(expiry, _rig.Read("l").ExpiresAt);
        _rig.Restart();
        Assert.Equal((expiry, expiry), (_rig.Read("k").ExpiresAt, _rig.Read("l").ExpiresAt));
    }

    [Fact]
    public void What_expired_since_it_was_read_is_not_changed_any_more()
    {
        var kept = RangeRig.Put("k", "2").Expiring(_rig.Now.Add(TimeSpan.FromSeconds(1)), _rig.Now);
        var (preparing, committing) = (_rig.NewId(), _rig.NewId());
        _rig.Range.Pass(TimeSpan.FromSeconds(2));

        Assert.Equal(
            ErrorCode.TransactionConflict,
            _rig.Prepare(_rig.Work(preparing, preparing.Began, kept)).Failure!.Code
        );
        Assert.Equal(
            ErrorCode.TransactionConflict,
            _rig.Commit(_rig.Work(committing, committing.Began, kept)).Failure!.Code
        );
    }

    [Fact]
    public void What_expires_elsewhere_before_the_decision_is_not_changed_any_more()
    {
        var (late, early) = (_rig.NewId(), _rig.NewId());
        var expiry = _rig.Now.Add(TimeSpan.FromSeconds(1));
        RangeCommit Commit(TransactionId id) =>
            new(
                _rig.Work(id, id.Began, RangeRig.Put(id == late ? "k" : "l", "1")),
                [ParticipantRig.Participants[1]],
                id.Began
            )
            {
                Before = expiry,
            };

        Assert.True(_rig.Flushed(_rig.Range.Leader.CommitAsync(Commit(early)).AsTask()).CommitTimestamp < expiry);
        _rig.Range.Pass(TimeSpan.FromSeconds(2));
        Assert.Equal(
            ErrorCode.TransactionConflict,
            _rig.Flushed(_rig.Range.Leader.CommitAsync(Commit(late)).AsTask()).Failure?.Code
        );
    }

    [Fact]
    public void Reads_and_scans_tell_when_a_key_expires()
    {
        var written = _rig.Range.Write(RangeRig.Put("a", "1", timeToLive: Minute), RangeRig.Put("b", "1"));
        var rows = _rig.Scan().Items;

        Assert.Equal([written.Version.Add(Minute), Timestamp.Zero], rows.Select(row => row.ExpiresAt));
        Assert.Equal(Timestamp.Zero, _rig.Read("b").ExpiresAt);
        Assert.Null(_rig.Read("c").ExpiresAt);
        var found = _rig.Transact(
            new TransactRequest
            {
                Reads =
                [
                    new TransactRead("", Records.Key("a"), IsScan: false, null, 0),
                    new TransactRead("", Records.Key("a"), IsScan: true, null, 2),
                ],
            }
        );
        Assert.Equal(written.Version.Add(Minute), found.Reads[0].Item!.Value.ExpiresAt);
        Assert.Equal([written.Version.Add(Minute), Timestamp.Zero], found.Reads[1].Rows!.Select(row => row.ExpiresAt));
    }

    private static TransactRequest Incrementing(string key, TimeSpan? timeToLive = null) =>
        new() { Writes = [new TransactWrite("", RangeRig.Put(key, "", timeToLive: timeToLive), 1)] };
}
