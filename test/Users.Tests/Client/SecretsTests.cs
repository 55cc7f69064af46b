using System.Net;
using GrainDb.Client.Http;

namespace GrainDb.Client.Tests;

public sealed class SecretsTests
{
    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("http://localhost:8080", true)]
    [InlineData("https://LOCALHOST.:8080", true)]
    [InlineData("http://db.localhost", true)]
    [InlineData("http://127.8.0.1", true)]
    [InlineData("http://[::1]:8080", true)]
    [InlineData("http://[::ffff:127.0.0.1]", true)]
    [InlineData("http://0.0.0.0:8080", true)]
    [InlineData("http://notlocalhost", false)]
    [InlineData("http://localhost.example", false)]
    [InlineData("http://192.0.2.1", false)]
    public void Only_addresses_of_this_machine_go_past_the_proxy_of_the_environment(string address, bool isDirect)
    {
        var proxy = new EnvironmentProxy(new WebProxy("http://proxy.example", BypassOnLocal: false));

        Assert.Equal(isDirect, proxy.IsBypassed(new(address)));
        Assert.Equal(isDirect, proxy.GetProxy(new(address)) is null);
    }

    [Fact]
    public async Task A_proxy_that_the_program_sets_gets_requests_for_loopback()
    {
        await using var node = await StubServer.ServeAsync(context => context.Response.StatusCode = 403);
        await using var proxy = await StubServer.ServeAsync(context => context.Response.StatusCode = 418);
        var options = GrainDbClientOptions.Parse($"{node.Urls.Single()};Timeout=60");
        options.ConfigureHandler = handler =>
        {
            Assert.IsType<EnvironmentProxy>(handler.Proxy);
            handler.Proxy = new WebProxy(proxy.Urls.Single());
        };
        using var client = new GrainDbClient(options);

        var failure = await Assert.ThrowsAsync<GrainDbException>(() => client.Keyspace("k").GetAsync("key", Ending));

        Assert.Equal("http_418", failure.Code);
    }

    [Fact]
    public async Task A_failure_names_the_endpoint_without_its_user()
    {
        await using var server = await StubServer.ServeAsync(context => context.Abort());
        var address = new Uri(server.Urls.Single());
        using var client = new GrainDbClient($"http://ada:s3cret@{address.Authority};Timeout=0.05");

        var failure = await Assert.ThrowsAsync<GrainDbException>(() => client.Keyspace("k").GetAsync("key", Ending));

        Assert.Contains($"http://{address.Authority}", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotMatch("ada|s3cret", failure.Message);
    }

    [Theory]
    [InlineData("ftp://ada:s3cret@host")]
    [InlineData("ada:s3cret@host:8080")]
    [InlineData("http://ada:s3cret/x@host")]
    [InlineData("http://ada:s3cret,x@host")]
    [InlineData("http://ada:s3cret=x@host")]
    [InlineData("http://ada:s3cret@host?query")]
    [InlineData("Endpoints=http://host,Key=s3cret")]
    public void A_wrong_endpoint_is_refused_without_its_password(string endpoint) =>
        Assert.DoesNotContain(
            "s3cret",
            Assert.Throws<ArgumentException>(() => new GrainDbClient(endpoint)).Message,
            StringComparison.Ordinal
        );
}
