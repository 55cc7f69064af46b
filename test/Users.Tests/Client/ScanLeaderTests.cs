using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Text;
using GrainDb.Client.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>
/// Which endpoint gets a scan, a count or a query. Each of three servers leads one range of every keyspace.
/// </summary>
public sealed class ScanLeaderTests : IAsyncLifetime
{
    private static readonly string[] Starts = ["", "h", "p"];

    private readonly List<WebApplication> _servers = [];
    private readonly ConcurrentQueue<int> _asked = new();
    private GrainDbClient _client = null!;

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        foreach (var node in Enumerable.Range(0, Starts.Length))
            _servers.Add(await StubServer.StartAsync(context => AnswerAsync(context, node)));
        var options = new GrainDbClientOptions { Endpoints = [.. _servers.Select(server => server.Urls.Single())] };
        _client = new(new Transport(options, new SocketsHttpHandler(), new FakeTimeProvider()));
        foreach (var name in (string[])["sorted", "hashed"])
        {
            for (var call = 0; call < Leaders.MissesBeforeRead; call++)
                await _client.Keyspace(name).CountAsync(KeyRange.All, Ending);
            await _client.Transport.Leaders!.Reading;
        }

        _asked.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        foreach (var server in _servers)
            await server.DisposeAsync();
    }

    [Fact]
    public async Task A_page_goes_to_the_leader_of_the_range_in_which_it_begins()
    {
        (string Keyspace, KeyRange Range, int Leader)[] scans =
        [
            ("sorted", KeyRange.All, 0),
            ("sorted", KeyRange.Between("h", null), 1),
            ("sorted", KeyRange.Prefix("q").WithoutSnapshot(), 2),
            ("sorted", KeyRange.All.Reversed(), 2),
            ("sorted", KeyRange.Between("a", "p").Reversed(), 1),
            ("sorted", KeyRange.Between("a", "p0").Reversed(), 2),
            ("sorted", KeyRange.Prefix("g").Reversed(), 0),
            ("sorted", KeyRange.Prefix(new(new byte[] { (byte)'h', 0xFF })).Reversed(), 1),
            ("sorted", KeyRange.Prefix(new(new byte[] { 0xFF })).Reversed(), 2),
            ("hashed", KeyRange.Prefix("i"), 0),
            ("hashed", KeyRange.Prefix("i").Reversed(), 2),
        ];

        foreach (var (keyspace, range, _) in scans)
            await _client.Keyspace(keyspace).ScanPageAsync(range, 1, cancellationToken: Ending);

        Assert.Equal(scans.Select(scan => scan.Leader), _asked);
    }

    [Fact]
    public async Task Counts_and_queries_go_there_too_and_an_enumeration_follows_its_last_key()
    {
        var (keys, range) = (_client.Keyspace<long>("sorted"), KeyRange.Between("i", null));

        await keys.CountAsync(range.Reversed(), Ending);
        await keys.Query("i").PageAsync(1, cancellationToken: Ending);
        await keys.ScanAsync(range).ToListAsync(Ending);
        await keys.ScanKeysAsync(range, Ending).ToListAsync(Ending);

        Assert.Equal([1, 1, 1, 2, 1, 2], _asked);
    }

    [Fact]
    public async Task A_scan_that_ends_in_another_range_casts_no_doubt_on_the_layout()
    {
        await _client.Keyspace("sorted").ScanPageAsync(KeyRange.All, 1, cancellationToken: Ending);

        Assert.False(_client.Transport.Leaders!.Find(new("sorted", "a"))!.IsDoubtful);
    }

    [Fact]
    public async Task A_scan_at_a_weaker_level_goes_to_the_nearest_endpoint()
    {
        var keys = _client.Keyspace("sorted").In(new Session());

        await keys.ScanPageAsync(KeyRange.Prefix("q"), 1, cancellationToken: Ending);

        Assert.Equal([0], _asked);
    }

    /// <summary>Every page has the key <c>q</c> of the last range, and the first page of a scan has a cursor.</summary>
    private Task AnswerAsync(HttpContext context, int node)
    {
        var path = context.Request.Path.Value!.Split('/');
        if (path is [_, "v1", "keyspaces", var name, "layout"])
        {
            var ranges = Starts.Select(
                (start, id) =>
                    $$"""{"id":{{id}},"start64":"{{Base64Url.EncodeToString(Encoding.ASCII.GetBytes(start))}}","""
                    + $"\"leads\":{(id == node ? "true" : "false")}}}"
            );
            return context.Response.WriteAsync(
                $$"""{"node":"n{{node}}","region":"r","hashed":{{(name == "hashed" ? "true" : "false")}},"""
                    + $"\"ranges\":[{string.Join(',', ranges)}]}}"
            );
        }

        if (path is [_, "v1", "kv" or "count" or "query", _])
            _asked.Enqueue(node);
        var cursor = path is [_, _, "kv", _] && !context.Request.Query.ContainsKey("cursor") ? "\"c\"" : "null";
        context.Response.Headers["GrainDb-Served-By"] = "range=2, node=n2, role=leader";
        return context.Response.WriteAsync(
            $$"""{"items":[{"key":"q","json":1}],"cursor":{{cursor}},"readTimestamp":"0000000000000001"}"""
        );
    }
}
