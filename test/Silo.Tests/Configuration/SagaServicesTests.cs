using GrainDb.Grains.Node;
using GrainDb.Membership.Starting;

namespace GrainDb.Silo.Tests.Configuration;

/// <summary>
/// Which services sagas may call over HTTP: nothing unless an operator says so twice, as a service and as a target.
/// </summary>
public sealed class SagaServicesTests
{
    private static readonly (string Key, string? Value)[] Warehouse =
    [
        ("SagaTargets:0", "https://warehouse.example"),
        ("SagaServices:warehouse:Url", "https://Warehouse.example/calls"),
        ("SagaServices:warehouse:Actions:pick", "return"),
        ("SagaServices:warehouse:Actions:count", ""),
    ];

    private static NodeOptions Read(params (string Key, string? Value)[] configuration) =>
        NodeSettingsTests.NodeWith(configuration);

    [Fact]
    public void By_default_there_are_none()
    {
        Assert.Empty(Read().SagaHttp.Services);
        Assert.Empty(Read().SagaHttp.AllowedTargets);
    }

    [Fact]
    public void A_service_has_its_url_and_its_actions()
    {
        var options = Read(Warehouse).SagaHttp;
        var service = Assert.Single(options.Services);
        Assert.Equal(("warehouse", new Uri("https://warehouse.example/calls")), (service.Name, service.Url));
        Assert.Equal("return", service.Actions["pick"]);
        Assert.Null(service.Actions["count"]);
        Assert.Equal(["https://warehouse.example:443"], options.AllowedTargets);
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("false", false)]
    [InlineData("true", true)]
    public void Its_idempotency_keys_are_bare_unless_the_operator_says_otherwise(string? setting, bool isQuoted) =>
        Assert.Equal(
            isQuoted,
            Assert
                .Single(Read([.. Warehouse, ("SagaServices:warehouse:QuotedKeys", setting)]).SagaHttp.Services)
                .QuotedKeys
        );

    [Theory]
    [InlineData("SagaServices:warehouse:QuotedKeys", "yes", "'yes' must be true or false")]
    [InlineData(
        "SagaTargets:0",
        "https://elsewhere.example",
        "https://warehouse.example:443 is not among GrainDb:SagaTargets"
    )]
    [InlineData(
        "SagaTargets:0",
        "http://warehouse.example:443",
        "https://warehouse.example:443 is not among GrainDb:SagaTargets"
    )]
    [InlineData("SagaTargets:0", "https://warehouse.example/path", "must be http://HOST:PORT or https://HOST:PORT")]
    [InlineData("SagaServices:warehouse:Url", "ftp://warehouse.example", "the URL must be http:// or https://")]
    [InlineData("SagaServices:warehouse:Url", "/calls", "the URL must be http:// or https://")]
    [InlineData("SagaServices:warehouse:Actions:pi ck", "return", "action 'pi ck'")]
    [InlineData("SagaServices:warehouse:Headers", "Authorization: secret", "a member for each header")]
    [InlineData("SagaServices:warehouse:Headers:Authorization", "secret\n", "one line of printable ASCII")]
    [InlineData("SagaServices:warehouse:Headers:Idempotency-Key", "secret", "sets this header itself")]
    [InlineData("SagaServices:warehouse:Headers:Content-Type", "secret", "sets this header itself")]
    [InlineData("SagaServices:warehouse:Token", "secret", "unknown setting, must be Url, Actions, QuotedKeys")]
    [InlineData("SagaServices:inventory:Url", "https://warehouse.example", "this is a service of GrainDb itself")]
    public void What_is_wrong_is_refused_in_one_line(string key, string value, string why)
    {
        var refused = Assert.Throws<StartRefusedException>(() =>
            Read([.. Warehouse.Where(pair => pair.Key != key), (key, value)])
        );
        Assert.Contains(why, refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_service_needs_no_actions_in_the_settings() =>
        Assert.Empty(
            Read([.. Warehouse, ("SagaServices:shop:Url", "https://warehouse.example")])
                .SagaHttp.Services.Single(service => service.Name == "shop")
                .Actions
        );
}
