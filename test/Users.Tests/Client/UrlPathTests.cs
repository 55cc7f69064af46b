namespace GrainDb.Client.Tests;

public sealed class UrlPathTests
{
    [Theory]
    [InlineData("")]
    [InlineData("/twitter")]
    [InlineData("u/https://a.example/x")]
    [InlineData("u/a/../b")]
    [InlineData("u/./b")]
    [InlineData("u/")]
    [InlineData("a%2Fb")]
    [InlineData("a\\b")]
    [InlineData("a;b")]
    [InlineData("a?b")]
    public void A_key_that_a_proxy_may_change_is_not_in_the_path(string key) =>
        Assert.Equal($"/v1/kv/shop?key64={new Key(key).ToBase64()}", new Key(key).PathBelow("/v1/kv", "shop"));

    [Theory]
    [InlineData("shop", "/v1/kv/shop/user:1/a.json")]
    [InlineData("shop/eu", "/v1/kv/shop%2Feu/user:1/a.json")]
    [InlineData("..", "/v1/kv/%2E%2E/user:1/a.json")]
    public void A_name_is_one_segment_also_when_its_path_is_decoded(string keyspace, string decoded) =>
        Assert.Equal(decoded, Uri.UnescapeDataString(new Key("user:1/a.json").PathBelow("/v1/kv", keyspace)));
}
