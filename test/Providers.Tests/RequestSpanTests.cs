using System.Diagnostics;
using System.Threading.Channels;
using GrainDb.Client;

namespace GrainDb.Providers.Tests;

/// <summary>An application collects every span of its process, in which a node serves its HttpPort.</summary>
public sealed class RequestSpanTests(Hosts hosts)
{
    private const string Key = "users/ada@example.org";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task No_span_of_the_client_or_the_node_has_a_key_or_the_id_of_a_lease()
    {
        using var client = new GrainDbClient(hosts.Connection);
        await using var lease = await client.GrantLeaseAsync(TimeSpan.FromHours(1), Token);
        var trace = ActivityTraceId.CreateRandom();
        var ended = Channel.CreateUnbounded<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = _ => true,
            Sample = (ref options) =>
                options.Parent.TraceId == trace
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.None,
            ActivityStopped = span =>
            {
                if (span.TraceId == trace)
                    ended.Writer.TryWrite(span);
            },
        };
        ActivitySource.AddActivityListener(listener);
        using (new Activity("caller").SetParentId(trace, ActivitySpanId.CreateRandom()).Start())
            await client.Keyspace("default").With(lease).PutAsync(Key, "Ada", cancellationToken: Token);

        // The node's span may end after the client has its answer.
        List<Activity> spans = [];
        while (!spans.Exists(IsRequest) || ended.Reader.Count > 0)
            spans.Add(await ended.Reader.ReadAsync(Token).AsTask().WaitAsync(Hanging.Limit, Token));

        var request = spans.Single(IsRequest);
        Assert.Equal("default", request.GetTagItem("db.collection.name"));
        Assert.StartsWith("/v1/kv/{keyspace}", (string?)request.GetTagItem("http.route"), StringComparison.Ordinal);
        Assert.Contains(spans, span => span.DisplayName == "put default" && span.SpanId == request.ParentSpanId);
        var text = string.Join('\n', spans.Select(span => $"{span.DisplayName} {string.Join(' ', span.TagObjects)}"));
        Assert.DoesNotContain("example.org", text, StringComparison.Ordinal);
        Assert.DoesNotContain(lease.Id, text, StringComparison.Ordinal);

        static bool IsRequest(Activity span) => span.Source.Name == "Microsoft.AspNetCore";
    }
}
