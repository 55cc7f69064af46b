using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace GrainDb.Server.Tests;

/// <summary>A silo's <c>HttpPort</c> has no API keys, and it shares the log of the user's application.</summary>
public sealed class HttpPortTests(HttpPortTests.LoggingSilo fixture) : IClassFixture<HttpPortTests.LoggingSilo>
{
    private readonly UserSilo _silo = fixture.Silo;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The headers are those that a browser adds, and that a page cannot set.</summary>
    [Theory]
    [InlineData("Sec-Fetch-Site", "cross-site", "same-origin")]
    [InlineData("Sec-Fetch-Site", "same-site", "none")]
    [InlineData("Origin", "http://shop.example", "http://127.0.0.1:PORT")]
    public async Task Only_a_page_of_its_own_origin_can_write(string header, string foreign, string own)
    {
        var (numbers, key) = (_silo.Db.Keyspace<int>("default"), $"{Guid.NewGuid():N}");
        await numbers.PutAsync(key, 1, null, Token);

        Assert.Equal(HttpStatusCode.Forbidden, await DeleteAsync(foreign));
        Assert.True(await numbers.ExistsAsync(key, Token));
        Assert.Equal(HttpStatusCode.OK, await DeleteAsync(own.Replace("PORT", $"{_silo.HttpPort}")));
        Assert.False(await numbers.ExistsAsync(key, Token));

        Task<HttpStatusCode> DeleteAsync(string value) =>
            SendAsync(HttpMethod.Post, $"/v1/delete/default?prefix={key}", (header, value));
    }

    [Fact]
    public async Task The_log_of_the_application_gets_no_URL()
    {
        await _silo.Db.Keyspace<int>("default").PutAsync("users/lovelace", 1, null, Token);

        Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Get, "/v1/kv/default/users/lovelace"));

        var log = fixture.Log.GetSnapshot();
        Assert.Contains(log, entry => entry.Level == LogLevel.Information);
        Assert.DoesNotContain(log, entry =>
            $"{entry.Message} {string.Join(' ', entry.Scopes)}".Contains("lovelace", StringComparison.Ordinal)
        );
    }

    private async Task<HttpStatusCode> SendAsync(HttpMethod method, string target, params (string, string)[] headers)
    {
        using var http = new HttpClient { Timeout = Hanging.Limit };
        using var request = new HttpRequestMessage(method, $"http://127.0.0.1:{_silo.HttpPort}{target}");
        foreach (var (name, value) in headers.Append(("GrainDb-Timeout", "60s")))
            request.Headers.Add(name, value);
        using var response = await http.SendAsync(request, Token);
        return response.StatusCode;
    }

    /// <summary>It logs from <c>Information</c> on, as a host does whose settings name no level.</summary>
    public sealed class LoggingSilo : IAsyncLifetime
    {
        public UserSilo Silo { get; } =
            new()
            {
                After = services =>
                    services.AddLogging(log => log.AddFilter<FakeLoggerProvider>(null, LogLevel.Information)),
            };

        public FakeLogCollector Log => Silo.Get<FakeLogCollector>();

        public ValueTask InitializeAsync() => Silo.InitializeAsync();

        public ValueTask DisposeAsync() => Silo.DisposeAsync();
    }
}
