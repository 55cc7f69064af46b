using System.Globalization;
using System.Net;
using System.Text;

namespace GrainDb.Silo.Tests.Processes;

public sealed class EmbeddedTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [LongFact]
    public async Task Serves_health_metrics_docs_and_dashboard_and_ends_with_0_on_SIGTERM()
    {
        var cancellation = TestContext.Current.CancellationToken;
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var process = GrainDbProcess.Start(
            _directory.Path,
            "--http",
            url,
            "--allowed-hosts",
            "db.internal"
        );
        Assert.Equal(
            """{"status":"live"}""",
            await process.AnswersAsync($"{url}/health/live", HttpStatusCode.OK, cancellation)
        );
        Assert.Equal(
            """{"status":"started"}""",
            await process.AnswersAsync($"{url}/health/startup", HttpStatusCode.OK, cancellation)
        );
        Assert.Equal(
            """{"status":"ready"}""",
            await process.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, cancellation)
        );
        Assert.Contains(
            "orleans_",
            await process.AnswersAsync($"{url}/metrics", HttpStatusCode.OK, cancellation),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "scalar",
            await process.AnswersAsync($"{url}/docs/", HttpStatusCode.OK, cancellation),
            StringComparison.Ordinal
        );
        await process.AnswersAsync($"{url}/dashboard/", HttpStatusCode.OK, cancellation);

        using var client = new HttpClient();
        using var deletion = await client.DeleteAsync(new Uri($"{url}/metrics"), cancellation);
        Assert.Equal(HttpStatusCode.MethodNotAllowed, deletion.StatusCode);
        using var strange = new HttpRequestMessage(HttpMethod.Get, new Uri($"{url}/health/live"))
        {
            Headers = { Host = "rebound.example" },
        };
        const string Trace = "0123456789abcdef0123456789abcdef";
        strange.Headers.Add("traceparent", $"00-{Trace}-0123456789abcdef-00");
        using var refused = await client.SendAsync(strange, cancellation);
        Assert.Equal(HttpStatusCode.BadRequest, refused.StatusCode);
        var why = await refused.Content.ReadAsStringAsync(cancellation);
        Assert.Contains(Trace, why, StringComparison.Ordinal);
        Assert.Contains("'rebound.example'", why, StringComparison.Ordinal);
        Assert.Contains("AllowedHosts (--allowed-hosts rebound.example)", why, StringComparison.Ordinal);
        using var named = new HttpRequestMessage(HttpMethod.Get, new Uri(url))
        {
            Headers = { Host = "db.internal:81" },
        };
        using var start = await client.SendAsync(named, cancellation);
        var page = await start.Content.ReadAsStringAsync(cancellation);
        Assert.Contains("curl -i http://db.internal:81/v1/kv/default/greeting", page, StringComparison.Ordinal);
        foreach (
            var link in page.Split("href=\"")
                .Skip(1)
                .Select(rest => rest[..rest.IndexOf('"', StringComparison.Ordinal)])
        )
            await process.AnswersAsync($"{url}/{link}", HttpStatusCode.OK, cancellation);
        foreach (var (name, value, status) in new[] { ("Host", "a b", 400), ("X-Long", new string('x', 40_000), 431) })
        {
            // The server refuses these before there is a request. A test of the API alone would not notice that the
            // host has other defaults for its endpoints.
            using var wrong = new HttpRequestMessage(HttpMethod.Get, new Uri($"{url}/health/live"));
            wrong.Headers.TryAddWithoutValidation(name, value);
            using var explained = await client.SendAsync(wrong, cancellation);
            Assert.Equal(
                (status, "application/problem+json"),
                ((int)explained.StatusCode, explained.Content.Headers.ContentType?.MediaType)
            );
        }

        using var live = await client.GetAsync(new Uri($"{url}/health/live"), cancellation);
        Assert.False(live.Headers.Contains("Server"));
        Assert.Equal("no-store", live.Headers.CacheControl?.ToString());
        using var unreadable = await client.GetAsync(new Uri($"{url}/v1/kv/default/a%00b"), cancellation);
        Assert.Contains("key64", await unreadable.Content.ReadAsStringAsync(cancellation), StringComparison.Ordinal);

        process.Terminate();
        await process.EndsWellAsync(cancellation);
        Assert.Equal(
            Enumerable.Range(1, 3).Select(node => $"graindb ready node=node{node} http={url}"),
            process.Output.TrimEnd('\n').Split('\n').Order()
        );
        Assert.StartsWith(
            $"configuration: Http={url} AllowedHosts=db.internal\n",
            process.Errors,
            StringComparison.Ordinal
        );
        Assert.Contains($"dashboard  {url}/dashboard\n", process.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("leading with epoch", process.Errors, StringComparison.Ordinal);
    }

    /// <summary>
    /// Two requests have begun when it is told to stop, and are finished when nobody can connect any more: the last
    /// moment at which anything may come.
    /// </summary>
    [LongFact]
    public async Task While_it_drains_it_goes_on_serving_and_ends_each_connection_with_its_answer()
    {
        var cancellation = TestContext.Current.CancellationToken;
        var port = TestPorts.Take();
        var url = $"http://127.0.0.1:{port}";
        await using var process = GrainDbProcess.Start(_directory.Path, "--nodes", "1", "--http", url);
        await process.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, cancellation);
        using var ready = await SlowRequest.BeginAsync(port, "/health/ready", cancellation);
        using var key = await SlowRequest.BeginAsync(port, "/v1/kv/default/k", cancellation);

        process.Terminate();
        await SlowRequest.RefusedAsync(port, cancellation);
        var answers = await Task.WhenAll(ready.FinishAsync(cancellation), key.FinishAsync(cancellation));

        Assert.StartsWith("HTTP/1.1 503 ", answers[0], StringComparison.Ordinal);
        Assert.StartsWith("HTTP/1.1 404 ", answers[1], StringComparison.Ordinal);
        Assert.All(answers, answer => Assert.Contains("\r\nConnection: close\r\n", answer, StringComparison.Ordinal));
        await process.ExitAsync(cancellation);
    }

    [LongFact]
    public async Task When_it_is_told_to_stop_whoever_waits_gets_an_answer()
    {
        var cancellation = TestContext.Current.CancellationToken;
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var process = GrainDbProcess.Start(_directory.Path, "--nodes", "1", "--http", url);
        await process.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, cancellation);
        using var client = new HttpClient();
        client.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, string body)
        {
            using var request = new HttpRequestMessage(method, new Uri(url + path))
            {
                Content = new StringContent(body, Encoding.UTF8, "application/json"),
            };
            return await client.SendAsync(request, cancellation);
        }

        using var defined = await SendAsync(
            HttpMethod.Put,
            "/v1/saga-definitions/late/1",
            """
            {"steps":[{"name":"one","service":"inventory","action":"reserve","compensation":"release",
                       "waitFor":"never"}]}
            """
        );
        using var started = await SendAsync(HttpMethod.Post, "/v1/sagas", """{"id":"s-1","definition":"late"}""");
        Assert.Equal((HttpStatusCode.Created, HttpStatusCode.Accepted), (defined.StatusCode, started.StatusCode));

        string[] paths =
        [
            "/v1/sagas/s-1?wait=60s",
            "/v1/sagas/s-1/history?from=1&wait=60s",
            "/v1/watch/default?wait=60s",
            "/v1/watch/default",
            "/v1/sagas/s-1/events",
        ];
        var waiting = paths.Select(path => client.GetStringAsync(new Uri(url + path), cancellation)).ToList();
        while (ActiveRequests(await client.GetStringAsync(new Uri($"{url}/metrics"), cancellation)) <= paths.Length)
        {
            Assert.DoesNotContain(waiting, answer => answer.IsCompleted); // or the number would never be reached
            await Task.Delay(20, cancellation); // between two questions to another process
        }

        process.Terminate();

        var answers = await Task.WhenAll(waiting); // a connection that is cut would throw
        Assert.Contains("\"status\":\"waiting\"", answers[0], StringComparison.Ordinal);
        Assert.Contains("\"next\":1", answers[1], StringComparison.Ordinal);
        Assert.Contains("\"events\":[]", answers[2], StringComparison.Ordinal);
        Assert.Contains(": this node is stopping\n: cursor=", answers[3], StringComparison.Ordinal);
        Assert.EndsWith(": this node is stopping\n: from=1\n\n", answers[4], StringComparison.Ordinal);
        await process.EndsWellAsync(cancellation);
    }

    /// <summary>With the one that asks.</summary>
    private static int ActiveRequests(string metrics) =>
        metrics
            .Split('\n')
            .Where(line => line.StartsWith("http_server_active_requests{", StringComparison.Ordinal))
            .Sum(line => int.Parse(line.Split("} ")[1].Split(' ')[0], CultureInfo.InvariantCulture));

    [LongFact]
    public async Task Ends_with_0_when_told_to_while_it_starts()
    {
        await using var process = GrainDbProcess.Start(_directory.Path, "--http", "http://127.0.0.1:0");
        while (!process.Errors.StartsWith("configuration: ", StringComparison.Ordinal))
            // Its first line; the signal is handled from before it.
            await Task.Delay(5, TestContext.Current.CancellationToken);
        process.Terminate();
        await process.EndsWellAsync(TestContext.Current.CancellationToken);
    }
}
