using GrainDb.Engine.Sagas;

namespace GrainDb.Engine.Tests.Sagas;

public sealed class SagaLimitsTests
{
    [Theory]
    [InlineData("ab", "ab")]
    [InlineData("abc", "a…")]
    [InlineData("😀c", "…")]
    public void A_reason_that_is_cut_shows_it_and_keeps_no_half_character(string end, string shortened)
    {
        var start = new string('x', SagaLimits.MaxReasonLength - 2);

        Assert.Equal(start + shortened, SagaLimits.Shorten(start + end));
    }
}
