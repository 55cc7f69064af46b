using System.Net;
using System.Text.Json.Nodes;
using GrainDb.Client;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>
/// Release 947b2bd7 added reservations, the progress of streams, settings of keyspaces, and rows of the catalog that
/// note deleted keyspaces and given-up keys.
/// </summary>
public abstract class ReleaseWithReservationsTests(ReleaseData data) : ReleaseWithMergesTests(data)
{
    private protected string Connection =>
        $"{Data.Server.Urls[Data.Server.Node]};Key={Data.Archive.AdminKey};Timeout=60";

    /// <inheritdoc cref="ReleaseWithRunsTests.AssertSiloGoesOnAsync"/>
    private protected async Task AssertStreamGoesOnAsync()
    {
        var (url, journal) = ($"http://127.0.0.1:{TestPorts.Take()}", Data.Archive["deliveries"]);
        await using var silo = StartSilo(
            url,
            "Faults=true",
            "Subscribers=true",
            "Node=c",
            "Absentee=true",
            $"Journal={journal}",
            "Orleans:ServiceId=progress",
            "Orleans:ClusterId=progress"
        );
        await silo.AnswersAsync($"{url}/ready", HttpStatusCode.OK, Token);
        using var client = new HttpClient();

        using var published = await client.PostAsync(new Uri($"{url}/numbers/0/4"), content: null, Token);

        published.EnsureSuccessStatusCode();
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!DeliveredTo("Auditor").Contains("4") || !DeliveredTo("Absentee").Contains("4"))
            await looks.WaitForNextTickAsync(limit.Token);
        Assert.Equal(["4"], DeliveredTo("Auditor"));
        Assert.Equal(["1", "2", "3", "4"], DeliveredTo("Absentee"));

        // A line has the subscriber, the stream, the number and the time.
        List<string> DeliveredTo(string subscriber) =>
            [
                .. (File.Exists(journal) ? File.ReadAllLines(journal) : [])
                    .Select(line => line.Split(' '))
                    .Where(parts => parts is [var name, _, _, _] && name == subscriber)
                    .Select(parts => parts[2]),
            ];
    }

    [Fact]
    public async Task A_reservation_of_the_release_refuses_a_duplicate()
    {
        using var client = new GrainDbClient(Connection);
        var users = client
            .Keyspace<User>("reserved")
            .WithUnique("seat", "users/", [user => user.Team, user => user.Seat]);

        var duplicate = await Assert.ThrowsAsync<DuplicateValueException>(() =>
            users.PutAsync("users/eve", new("red", 7), cancellationToken: Token)
        );

        Assert.Equal("users/ada", duplicate.Owner.ToString());
    }

    [Fact]
    public Task Keyspaces_keep_their_changed_split_keys_and_their_choice_of_backups() =>
        Data.Server.AssertKeyspaceSettingsStayAsync();

    [Fact]
    public async Task A_change_feed_from_before_keys_were_given_up_stays_ended()
    {
        var cursor = Uri.EscapeDataString(Data.Archive.Text("damaged.cursor"));

        var answer = await Data.ReadAsync($"/v1/watch/damaged?wait=1s&from={cursor}");

        Assert.Equal(410, answer.Status);
    }

    [Fact]
    public async Task A_repetition_whose_key_may_have_gone_with_a_keyspace_is_undecidable()
    {
        using var client = new HttpClient();
        using var request = new HttpRequestMessage(
            HttpMethod.Put,
            new Uri(Data.Server.Urls[Data.Server.Node], "/v1/kv/gone/a")
        );
        request.Headers.Authorization = new("Bearer", Data.Archive.AdminKey);
        request.Headers.Add("Idempotency-Key", "lost-1");
        request.Headers.Add("GrainDb-Earlier-Unanswered", "true");

        using var answer = await client.SendAsync(request, Token);

        Assert.Contains(
            "\"undecidable\":true",
            await answer.Content.ReadAsStringAsync(Token),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_order_with_ranks_and_two_directions_continues_from_a_cursor_of_the_release()
    {
        var query = JsonNode.Parse(Data.Archive.Text("mixed.query"))!;
        query["cursor"] = JsonNode.Parse(Data.Archive.Text("mixed.page"))!["cursor"]!.DeepClone();

        var page = await Data.Server.SendAsync(HttpMethod.Post, "/v1/query/indexed", query.ToJsonString());

        Assert.Equal("by-total", page.GetProperty("index").GetString());
        Assert.Equal(
            ["late", "large"],
            page.GetProperty("items").EnumerateArray().Select(item => item.GetProperty("key").GetString())
        );
    }

    private sealed record User(string Team, int Seat);
}
