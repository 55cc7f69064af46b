using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>One step of the deletion of the keys from "b" up to "y".</summary>
public sealed class LeaderDeletionTests
{
    private static readonly TransactRequest Step = new()
    {
        Writes = [new("", Deletion("b"), Increment: null)],
        Deletion = new(Records.Key("b"), Records.Key("y"), Timestamp.Zero, 1, false, KeysOnly: true, ResumeKey: null),
    };

    private readonly ParticipantRig _rig = new(RangeRig.New());

    [Fact]
    public void It_does_not_count_a_key_whose_deletion_is_proposed()
    {
        Put("a", "m", "n", "y");
        var proposed = _rig.BeginWrite(new([Deletion("m")], Generation: 1));

        var result = _rig.Transact(Step);

        Assert.True(proposed.IsCompletedSuccessfully);
        Assert.Equal([1], result.Increments);
        Assert.Null(result.ResumeKey);
        Assert.Equal(["a", "y"], ((string[])["a", "m", "n", "y"]).Where(key => _rig.Read(key).Found));
    }

    [Fact]
    public void A_repeated_attempt_tells_the_same_number_and_leaves_later_keys()
    {
        Put("m", "n");
        var id = _rig.NewId();
        var first = _rig.Transact(Step, id);
        Put("o");

        var again = _rig.Transact(Step, id);

        Assert.Equal([2], again.Increments);
        Assert.Equal(first.CommitTimestamp, again.CommitTimestamp);
        Assert.NotNull(again.ResumeKey);
        Assert.True(_rig.Read("o").Found);
    }

    [Fact]
    public void A_split_before_its_keys_leaves_its_idempotency_key_at_the_start_of_the_interval()
    {
        Put("m", "n");
        Assert.Equal([2], _rig.Transact(Step with { Idempotency = new("step", 1, default) }).Increments);
        var state = _rig.Range.Replica.Transactions;

        _ = state.SplitOff(Records.Key("c"));

        Assert.NotNull(state.FindResult("step"));
    }

    private static KeyWrite Deletion(string key) =>
        new(Records.Key(key), WriteKind.Delete, default, "", WriteCondition.None, TimeToLive: null);

    private void Put(params string[] keys) =>
        _rig.Write(new RangeWrite([.. keys.Select(key => RangeRig.Put(key, "1"))], Generation: 1));
}
