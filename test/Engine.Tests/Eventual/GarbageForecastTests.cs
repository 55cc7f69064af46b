using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Eventual;

public sealed class GarbageForecastTests
{
    private readonly ReplicaRig _rig = ReplicaRig.OnRuns();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Lasting_values_are_never_garbage(bool inRuns)
    {
        Put("lasting", timeToLive: null);
        if (inRuns)
            _rig.MoveToRuns();

        Assert.Null(_rig.Replica.ForecastGarbage());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Neither_an_early_nor_a_late_key_moves_the_time_at_which_most_expire(bool inRuns)
    {
        Put("early", TimeSpan.FromMinutes(1));
        Put("late", TimeSpan.FromDays(365));
        for (var key = 0; key < 20; key++)
            Put($"k{key}", TimeSpan.FromHours(1));
        if (inRuns)
            _rig.MoveToRuns();

        Assert.Equal(TimeSpan.FromHours(1), Until(_rig.Replica.ForecastGarbage()));
    }

    [Fact]
    public void Forgotten_states_in_runs_are_garbage_until_a_merge_has_removed_them()
    {
        for (var key = 0; key < 20; key++)
            Put($"k{key}", TimeSpan.FromHours(1));
        _rig.MoveToRuns();
        _rig.Forget();
        _rig.MoveToRuns();

        Assert.True(Until(_rig.Replica.ForecastGarbage()) < TimeSpan.Zero);

        while (_rig.Runs!.MergeNow(_rig.Replica))
            _rig.Checkpoint();
        Assert.Null(_rig.Replica.ForecastGarbage());
    }

    private void Put(string key, TimeSpan? timeToLive) =>
        Assert.Null(_rig.Write(ReplicaRig.Random(key, 1000) with { TimeToLive = timeToLive }).Failure);

    private TimeSpan Until(Timestamp? time) =>
        TimeSpan.FromMilliseconds(Assert.NotNull(time).Milliseconds - _rig.Time.GetUtcNow().ToUnixTimeMilliseconds());
}
