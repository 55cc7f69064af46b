using System.Text;
using GrainDb.Client;

namespace GrainDb.Cli.Tests;

/// <summary><c>export</c>, <c>count</c> and <c>delete --prefix</c> in eventual keyspaces.</summary>
[Collection(nameof(CliCluster))]
public sealed class EventualKeysVerbTests(CliCluster fixture)
{
    private readonly User _user = fixture.User;
    private readonly EventualKeyspace<Blob> _carts = fixture.Client.EventualKeyspace("carts");
    private readonly Keyspace<Blob> _strong = fixture.Client.Keyspace("default");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory, InlineData("jsonl"), InlineData("csv")]
    public async Task An_export_imports_into_a_strong_keyspace_once_no_key_has_several_values(string format)
    {
        var prefix = $"moved-{format}/";
        var spaced = new Blob("{ \"a\":\n1 }"u8.ToArray(), "application/json");
        await PutAsync($"{prefix}spaced", spaced, TimeSpan.FromDays(1));
        await PutAsync($"{prefix}binary", (byte[])[0xFF, 0]);
        await PutAsync($"{prefix}repeated", "same");
        await PutAsync($"{prefix}repeated", "same");
        await PutAsync($"{prefix}ada", "milk");
        await PutAsync($"{prefix}ada", "eggs");
        string[] export = ["export", "-k", "carts", "--prefix", prefix, "--format", format];

        var conflicted = await _user.SucceedsAsync(export);

        Assert.Contains(
            $"1 key with several concurrent values, such as '{prefix}ada'",
            conflicted.Errors,
            StringComparison.Ordinal
        );
        Assert.Single(conflicted.Lines, line =>
            line.Contains("milk", StringComparison.Ordinal) && line.Contains("eggs", StringComparison.Ordinal)
        );
        await (_user with { Input = conflicted.Output }).FailsAsync(
            2,
            $"The key '{prefix}ada' has several concurrent values",
            "import",
            "--replace"
        );
        Assert.Equal(["0"], (await _user.SucceedsAsync("count", prefix)).Lines);

        await _user.SucceedsAsync("put", $"{prefix}ada", "both", "-k", "carts");
        var merged = await _user.SucceedsAsync(export);
        var imported = await (_user with { Input = merged.Output }).SucceedsAsync("import", "--strict");

        Assert.Equal(["Imported 4 rows."], imported.Lines);
        var entries = await _strong.ScanAsync(KeyRange.Prefix(prefix)).ToListAsync(Token);
        Assert.Equal((Blob)(byte[])[0xFF, 0], entries[1].Value);
        Assert.Equal(("both", "same", spaced), (entries[0].Value.Text, entries[2].Value.Text, entries[3].Value));
        Assert.Equal([false, false, false, true], entries.Select(entry => entry.ExpiresAt is not null));
    }

    [Fact]
    public async Task A_prefix_is_counted_and_deleted_with_all_siblings()
    {
        var rows = Enumerable.Range(0, 40).Select(number => ((Key)$"erased/{number}", (Blob)"x"));
        await _carts.PutManyAsync(rows.Append(("erased-not", "x")), cancellationToken: Token);
        await PutAsync("erased/7", "sibling");
        string[] delete = ["delete", "-k", "carts", "--prefix", "erased/"];

        Assert.Equal(["40"], (await _user.SucceedsAsync("count", "erased/", "-k", "carts", "--level", "all")).Lines);
        Assert.Equal(["Would delete 40 keys."], (await _user.SucceedsAsync([.. delete, "--dry-run"])).Lines);
        Assert.Equal(["Deleted 40 keys."], (await _user.SucceedsAsync(delete)).Lines);

        Assert.Equal(["1"], (await _user.SucceedsAsync("count", "erased", "-k", "carts")).Lines);
    }

    [Theory]
    [InlineData("crdt:counter", """{"increment":5}""", "5")]
    [InlineData("crdt:orset", """{"add":["a","b"]}""", """["a","b"]""")]
    [InlineData("crdt:lwwmap", """{"set":{"n":1}}""", """{"n":1}""")]
    [InlineData("crdt:register", """{"set":null}""", "null")]
    public async Task A_data_type_is_exported_as_JSON_and_deleted(string conflict, string operation, string json)
    {
        var name = conflict.Replace(':', '-');
        var settings = $$"""{"family":"eventual","conflict":"{{conflict}}","partitions":1}""";
        await SendAsync(HttpMethod.Put, $"/v1/keyspaces/{name}", settings);
        await SendAsync(HttpMethod.Post, $"/v1/crdt/{name}/{name}", operation);

        var exported = await _user.SucceedsAsync("export", "-k", name);
        await (_user with { Input = exported.Output }).SucceedsAsync("import", "--strict");

        var stored = (await _strong.GetAsync(name, Token))!.Value;
        Assert.Equal((json, "application/json"), (stored.Text, stored.MediaType));
        Assert.Equal(["Deleted 1 key."], (await _user.SucceedsAsync("delete", "--all", "-k", name)).Lines);
        Assert.Equal(["0"], (await _user.SucceedsAsync("count", "-k", name)).Lines);
        await fixture.Client.DeleteKeyspaceAsync(name, Token);
    }

    [Fact]
    public async Task A_time_is_for_strong_keyspaces_and_a_level_for_eventual_ones()
    {
        await _user.FailsAsync(2, "keeps no past", "export", "-k", "carts", "--as-of", "2030-01-31T12:00:00Z");
        await _user.FailsAsync(2, "--level is for eventual keyspaces", "count", "--level", "one");
    }

    private Task PutAsync(string key, Blob value, TimeSpan? ttl = null) =>
        _carts.PutAsync(key, value, context: null, ttl, Token);

    private async Task SendAsync(HttpMethod method, string path, string json)
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = new StringContent(json, Encoding.UTF8, "application/json");
        using var response = await fixture.Cluster.Nodes[0].Http.SendAsync(request, Token);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync(Token));
    }
}
