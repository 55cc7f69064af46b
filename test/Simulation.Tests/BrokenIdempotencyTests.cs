using GrainDb.Engine.State;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Tests;

/// <summary>The same as <see cref="BrokenVariantTests"/> for the errors of a full memory of idempotency keys.</summary>
public sealed class BrokenIdempotencyTests
{
    [Theory]
    [InlineData(nameof(IdempotencyFaults.ForgetOldest), nameof(Scenario.ClocksApart), 2)]
    [InlineData(nameof(IdempotencyFaults.ForgetWithAnswer), nameof(Scenario.None), 18)]
    public void An_error_is_noticed(string error, string scenario, int seed)
    {
        using var made = DeliberateErrors.Make(typeof(IdempotencyFaults), error);
        SeedSearch.Notices(
            error,
            seed,
            new RunOptions { Transactions = true, Scenario = Enum.Parse<Scenario>(scenario) }
        );
    }

    [Fact]
    public void A_counter_whose_replicas_forget_the_oldest_keys_is_noticed()
    {
        const string Error = nameof(IdempotencyFaults.ForgetOldest);
        using var made = DeliberateErrors.Make(typeof(IdempotencyFaults), Error);
        SeedSearch.Notices(Error, knownSeed: 15, seed =>
            EventualRun.One(seed, EventualScenario.None, ConflictPolicy.Counter, Core.Trace.None).Violations.Count > 0
        );
    }

    [Fact]
    public void Every_error_is_tried()
    {
        var named = typeof(BrokenIdempotencyTests)
            .GetMethod(nameof(An_error_is_noticed))!
            .GetCustomAttributes(typeof(InlineDataAttribute), inherit: false)
            .Select(data => (string)((InlineDataAttribute)data).Data[0]!);
        Assert.Equal(DeliberateErrors.NamesIn(typeof(IdempotencyFaults)).Order(), named.Order());
    }
}
