using CsCheck;

namespace GrainDb.Engine.Tests;

public sealed class SeededPropertiesTests
{
    private const int Cases = 50;

    [Fact]
    public async Task All_cases_follow_from_the_seed_on_any_thread()
    {
        Assert.SkipWhen(
            SeededPropertiesAttribute.Seed is null || Check.Seed is not null,
            "The cases are random, or one is replayed."
        );
        var generator = new PCG(stream: 1, SeededPropertiesAttribute.Seed!.Value);
        var drawn = new List<long>();

        Gen.Long.Sample(drawn.Add, iter: Cases);
        await Task.Yield();
        await Gen.Long.SampleAsync(
            async value =>
            {
                await Task.Yield();
                drawn.Add(value);
            },
            iter: Cases
        );

        Assert.Equal(
            Enumerable.Range(0, 2 * Cases).Select(_ => Gen.Long.Generate(generator, null, out var _)).ToList(),
            drawn
        );
    }
}
