using GrainDb.Api.Tests.Serving;
using GrainDb.Shared.Bundles;

namespace GrainDb.Api.Tests.Keys;

public sealed class BundleRouteTests : IAsyncLifetime
{
    private const string Put = "PUT /v1/kv/default/a\n";

    private ApiServer _server = null!;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _server = await ApiServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Each_request_has_its_own_headers_and_outcome()
    {
        _server.Store.NextException = new InvalidOperationException();

        using var response = await SendAsync(
            Put,
            Put,
            Put + "if-none-match: *\n",
            Put + "GrainDb-Timeout:1s\nGrainDb-Timeout:2s\n",
            "GET /v1/kv/default/a?explain=true\n",
            "GET /v1/kv/default\n",
            "GET /v1/admin/config\n",
            "POST /v1/bundle\n",
            "DELETE /v1/kv/default/a\nGrainDb-Timeout:7s\n"
        );

        Assert.Equal([500, 201, 412, 400, 200, 400, 404, 404, 204], await BundleText.StatusesAsync(response));
        Assert.Equal(TimeSpan.FromSeconds(7), _server.Store.LastTimeout);
    }

    [Fact]
    public async Task A_request_that_waits_delays_no_other_answer()
    {
        var gate = new TaskCompletionSource();
        _server.Store.Gate = gate.Task;

        using var response = await SendAsync(Put, "PUT /v1/kv/system.meta/a\n");

        var numbers = new List<int>();
        await foreach (var (number, _) in BundleText.ReadAsync(response))
        {
            numbers.Add(number);
            gate.TrySetResult();
        }
        Assert.Equal([1, 0], numbers);
    }

    [Theory]
    [InlineData("", 1, 400)]
    [InlineData("GET /v1/kv/default/a", 1, 400)]
    [InlineData("GET /v1/kv/default/ä\n", 1, 400)]
    [InlineData(Put + "Content-Type:a/b\r\n", 1, 400)]
    [InlineData(Put + "no header\n", 1, 400)]
    [InlineData(Put, 256, 413)]
    public async Task A_bundle_that_is_refused_has_no_effect(string head, int times, int status)
    {
        using var response = await SendAsync([Put, .. Enumerable.Repeat(head, times)]);

        Assert.Equal((status, 0), ((int)response.StatusCode, _server.Store.Calls));
    }

    [Theory]
    [InlineData("00", BundlePart.MediaType, 400)]
    [InlineData("000000000100000000000000", BundlePart.MediaType, 400)]
    [InlineData("00000000FFFFFFFF01000000", BundlePart.MediaType, 400)]
    [InlineData("", "text/plain", 415)]
    public async Task Wrong_lengths_and_types_are_refused(string hex, string type, int status)
    {
        using var body = new ByteArrayContent(Convert.FromHexString(hex)) { Headers = { ContentType = new(type) } };

        using var response = await _server.Client.PostAsync(new Uri(BundlePart.Path, UriKind.Relative), body, Ending);

        Assert.Equal(status, (int)response.StatusCode);
    }

    private async Task<HttpResponseMessage> SendAsync(params string[] heads)
    {
        using var request = BundleText.Post(heads);
        return await _server.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Ending);
    }
}
