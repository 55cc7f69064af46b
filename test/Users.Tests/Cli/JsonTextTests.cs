using System.Net;
using System.Text;
using GrainDb.Client;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cli.Tests;

/// <summary>JSON as .NET escapes it, and as programs of Windows save it.</summary>
[Collection(nameof(CliCluster))]
public sealed class JsonTextTests(CliCluster fixture)
{
    private const string Name = "Jürgen Москва +49";

    private readonly User _user = fixture.User;

    public static TheoryData<string> Encodings => ["utf-8", "utf-16", "utf-16BE", "utf-32", "utf-32BE"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task People_see_characters_and_programs_get_the_stored_escapes()
    {
        const string Stored = """ "J\u00FCrgen \u002B49\u200B" """;
        var names = fixture.Client.Keyspace<string>("default");
        var from = await names.PutAsync("readable", "", cancellationToken: Token);
        await names.PutAsync("readable", "Jürgen +49\u200B", cancellationToken: Token);
        var person = _user.Piping("""{"reads":[{"keyspace":"default","key":"readable"}]}""") with
        {
            HasTerminal = true,
        };
        string[] lines =
        [
            "get readable",
            "scan readable",
            "history readable",
            $"watch readable --limit 1 --from {from}",
            "transact",
        ];

        foreach (var line in lines)
        {
            var shown = await person.SucceedsAsync(line.Split(' '));
            var exact = await person.SucceedsAsync([.. line.Split(' '), "--json"]);
            Assert.Contains(@"Jürgen +49\u200B", shown.Text, StringComparison.Ordinal);
            Assert.Contains(Stored.Trim(), exact.Text, StringComparison.Ordinal);
        }

        Assert.Equal(Stored.Trim(), (await _user.SucceedsAsync("get", "readable")).Text);
    }

    [Fact]
    public async Task A_table_counts_characters_and_text_that_is_no_JSON_keeps_its_backslashes()
    {
        await fixture
            .Client.Keyspace<string>("default")
            .PutAsync("escaped/json", new('ü', 999), cancellationToken: Token);
        await _user.SucceedsAsync("put", "escaped/text", @"C:\u00FC");

        Assert.Matches(@"""ü{78}…\n.* C:\\u00FC\n", (await _user.SucceedsAsync("scan", "escaped/")).Text);
    }

    [Theory]
    [MemberData(nameof(Encodings))]
    public async Task Put_keeps_a_marked_file_and_warns_and_typed_reads_take_it(string encoding)
    {
        var (key, file) = ($"marked/{encoding}/", Save($"[\"{Name}\"]\r\n", encoding));
        var remote = fixture.Client.Keyspace<string[]>("default");
        var local = fixture.Cluster.Nodes[0].Services.GetRequiredService<GrainDbClient>().Keyspace<string[]>("default");

        var put = await (_user with { Input = file }).SucceedsAsync("put", key);

        Assert.Matches($"(?is)JSON in {encoding} with a byte-order mark.*save it as UTF-8", put.Errors);
        Assert.Equal(file, (await _user.SucceedsAsync("get", key)).Output);
        Assert.Equal([Name], (await remote.GetAsync(key, Token))!.Value);
        Assert.Equal([Name], (await remote.GetManyAsync([key], Token))[0]!.Value);
        Assert.Equal([Name], (await local.GetAsync(key, Token))!.Value);
    }

    [Theory]
    [InlineData("[\"ü\"]", "latin1", "", true)]
    [InlineData("{}", "utf-8", " --content-type application/json", true)]
    [InlineData("{}", "utf-8", " --content-type text/plain", false)]
    [InlineData("{}", "ascii", "", false)]
    [InlineData("a,b", "utf-16", "", false)]
    [InlineData("", "utf-8", "", false)]
    public async Task Put_warns_only_of_JSON(string text, string encoding, string options, bool warns)
    {
        var put = await (_user with { Input = Save(text, encoding) }).SucceedsAsync($"put warned{options}".Split(' '));

        Assert.Equal(warns, put.Errors.Length > 0);
    }

    [Theory]
    [MemberData(nameof(Encodings))]
    public async Task The_verb_and_the_API_take_a_marked_document(string encoding)
    {
        await _user.SucceedsAsync("put", Name, "was found");
        var file = Save($$"""{"reads":[{"keyspace":"default","key":"{{Name}}"}]}""", encoding);

        var run = await (_user with { Input = file }).SucceedsAsync("transact");
        using var response = await TransactAsync(file);

        Assert.Contains("was found", run.Text, StringComparison.Ordinal);
        Assert.Contains("was found", await response.Content.ReadAsStringAsync(Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Half_a_character_of_UTF16_is_refused_and_not_replaced()
    {
        var file = Save("""{"reads":[{"keyspace":"default","key":"?"}]}""", "utf-16");
        file[Array.IndexOf(file, (byte)'?') + 1] = 0xD8;

        await (_user with { Input = file }).FailsAsync(2, "not valid JSON", "transact");
        using var response = await TransactAsync(file);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
    }

    private static byte[] Save(string text, string encoding) =>
        [.. Encoding.GetEncoding(encoding).Preamble, .. Encoding.GetEncoding(encoding).GetBytes(text)];

    private async Task<HttpResponseMessage> TransactAsync(byte[] file)
    {
        using var body = new ByteArrayContent(file);
        return await fixture.Cluster.Nodes[0].Http.PostAsync(new Uri("/v1/transact", UriKind.Relative), body, Token);
    }
}
