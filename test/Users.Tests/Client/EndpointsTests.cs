using GrainDb.Client.Http;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

public sealed class EndpointsTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Endpoints _endpoints;

    public EndpointsTests() => _endpoints = new Endpoints(["http://one", "http://two/"], _time);

    [Fact]
    public void The_first_endpoint_is_used_while_it_works()
    {
        _endpoints.Succeeded(Choose("http://one"));

        Choose("http://one");
    }

    [Fact]
    public void After_a_failure_one_request_tries_the_endpoint_again_and_its_success_brings_back_all()
    {
        var first = Choose("http://one");
        _endpoints.Failed(first);
        Choose("http://two");

        _time.Advance(Endpoints.FirstRest);
        Choose("http://one");
        Choose("http://two");

        _endpoints.Succeeded(first);
        Choose("http://one");
        Choose("http://one");
    }

    [Fact]
    public void An_endpoint_that_stays_dead_is_tried_less_often()
    {
        var first = Choose("http://one");
        _endpoints.Failed(first);
        _endpoints.Failed(first); // of the same moment, so it counts as one
        _time.Advance(Endpoints.FirstRest);
        Choose("http://one");
        _endpoints.Failed(first);

        _time.Advance(Endpoints.FirstRest);
        Choose("http://two");
        _time.Advance(Endpoints.FirstRest);
        Choose("http://one");
    }

    [Fact]
    public void When_all_have_failed_they_take_turns()
    {
        _endpoints.Failed(Choose("http://one"));
        _time.Advance(TimeSpan.FromMilliseconds(1));
        _endpoints.Failed(Choose("http://two"));

        _endpoints.Failed(Choose("http://one"));
        _endpoints.Failed(Choose("http://two"));
        Choose("http://one");
    }

    [Theory]
    [InlineData(2.0, 0.3, "http://two", "http://one")]
    [InlineData(0.6, 0.2, "http://one", "http://two")]
    [InlineData(50.0, 40.0, "http://one", "http://two")]
    [InlineData(null, 40.0, "http://two", "http://one")]
    [InlineData(null, null, "http://one", "http://two")]
    public void A_clearly_nearer_endpoint_is_first_while_it_works(double? one, double? two, string first, string second)
    {
        _endpoints.Rank(_endpoints.All, [one * TimeSpan.FromMilliseconds(1), two * TimeSpan.FromMilliseconds(1)]);

        _endpoints.Failed(Choose(first));
        Choose(second);
    }

    [Theory]
    [InlineData("")]
    [InlineData("localhost:8080")]
    [InlineData("ftp://localhost")]
    [InlineData("http://localhost?a=b")]
    public void A_wrong_address_is_refused(string address) =>
        Assert.Throws<ArgumentException>(() => new GrainDbClient(address));

    private Endpoints.Endpoint Choose(string expected)
    {
        var endpoint = _endpoints.Choose();
        Assert.Equal(expected, endpoint.Address);
        return endpoint;
    }
}
