namespace GrainDb.Api.Tests.Errors;

public sealed class ExceptionTextTests
{
    [Fact]
    public void Causes_follow_the_outer_message_in_one_line()
    {
        var handshake = new HttpRequestException("No TLS, see inner exception.", new IOException("Wrong\nframe."));

        Assert.Equal("No TLS: Wrong frame.", new AggregateException(handshake).WithCauses());
    }

    [Fact]
    public void A_cause_that_the_outer_message_has_is_not_repeated() =>
        Assert.Equal("Refused (host:1)", new IOException("Refused (host:1)", new IOException("Refused.")).WithCauses());
}
