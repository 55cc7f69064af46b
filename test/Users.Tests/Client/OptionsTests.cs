namespace GrainDb.Client.Tests;

public sealed class OptionsTests
{
    [Theory]
    [InlineData("http://one,http://two;Key=a+b==;CA=my ca.pem;Timeout=2.5;PreferNearest=false")]
    [InlineData(
        " apikey = a+b== ; ENDPOINTS = http://one, http://two ; cafile = my ca.pem ; timeout=2.5; prefernearest=False;"
    )]
    public void A_connection_string_has_all_settings(string text)
    {
        var options = GrainDbClientOptions.Parse(text);

        Assert.Equal(["http://one", "http://two"], options.Endpoints);
        Assert.Equal(
            ("a+b==", "my ca.pem", 2.5, false),
            (options.ApiKey, options.CaFile, options.Timeout.TotalSeconds, options.PreferNearest)
        );
    }

    [Theory]
    [InlineData("http://one", false)]
    [InlineData("http://one;ResolveEndpoints=false", false)]
    [InlineData("http://one; resolveendpoints = True", true)]
    public void Endpoints_are_resolved_only_on_request(string text, bool resolves) =>
        Assert.Equal(resolves, GrainDbClientOptions.Parse(text).ResolveEndpoints);

    [Theory]
    [InlineData("Key=secret")]
    [InlineData("http://one;ResolveEndpoints=secret")]
    [InlineData("http://one;secret")]
    [InlineData("http://one;Password=secret")]
    [InlineData("http://one,Key=secret")]
    [InlineData("https://one;CA=ca.pem,Key=secret")]
    [InlineData("Endpoint=http://one,Key=secret")]
    [InlineData("http://one;Key=secret\r\nOther: header")]
    [InlineData("http://one;Key=secret;Timeout=NaN")]
    [InlineData("http://one;Key=secret;Timeout=61")]
    public void A_wrong_connection_string_is_refused_without_showing_the_key(string text) =>
        Assert.DoesNotContain(
            "secret",
            Assert.Throws<ArgumentException>(() => new GrainDbClient(text)).Message,
            StringComparison.Ordinal
        );
}
