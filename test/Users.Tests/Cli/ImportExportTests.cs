using System.Text;
using GrainDb.Cli.Files;
using GrainDb.Client;

namespace GrainDb.Cli.Tests;

[Collection(nameof(CliCluster))]
public sealed class ImportExportTests(CliCluster fixture) : IDisposable
{
    private readonly User _user = fixture.User;
    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("all.csv")]
    [InlineData("all.jsonl")]
    public async Task An_export_comes_back_byte_for_byte(string name)
    {
        Blob[] values =
        [
            "=1+1",
            "'=1+1",
            "",
            " a,\"b\"\r\n",
            "😀\0",
            new(new byte[] { 0xF8, 0, 1 }, "image/png"),
            Json("{\n  \"a\": 1.0\n}\n"),
            Json(" 1"),
            Json("null"),
            Json("\"\""),
            Json("{\"a\": \"\\u00e4\"}"),
            Json("{broken"),
            Json("\"\\ud800\""),
        ];
        var (keys, path, request) = (
            fixture.Client.Keyspace("default"),
            Path.Combine(_directory.Path, name),
            new TransactionRequest()
        );
        foreach (var (index, value) in values.Index())
            request.Put(
                keys,
                new Key((byte[])[.. Encoding.UTF8.GetBytes(name), (byte)(index * 20)]),
                value,
                index == 0 ? TimeSpan.FromDays(1) : null
            );
        await fixture.Client.TransactAsync(request, Token);

        await _user.SucceedsAsync("export", path, "--prefix", name);
        await _user.SucceedsAsync("import", path, "--add-prefix", "copy/");
        await _user.SucceedsAsync("import", path); // every row is equal to its key

        foreach (var (index, value) in values.Index())
        {
            var copy = await keys.GetAsync(
                new Key((byte[])[.. Encoding.UTF8.GetBytes($"copy/{name}"), (byte)(index * 20)]),
                Token
            );
            Assert.Equal(value, copy!.Value);
            Assert.Equal(
                index == 0 ? 24.0 : null,
                copy.ExpiresAt is { } time ? Math.Round((time - DateTimeOffset.UtcNow).TotalHours) : default(double?)
            );
        }

        static Blob Json(string text) => new(Encoding.UTF8.GetBytes(text), "application/json");
    }

    [Fact]
    public async Task A_formula_is_exported_as_text()
    {
        await _user.Piping("key,value,contentType\n@a,=1+1,+a/b\n@b,-5,a/b\n@c,x;=1,a/b").SucceedsAsync("import");

        var run = await _user.SucceedsAsync("export", "--prefix", "@", "--format", "csv");

        Assert.Equal(
            "\uFEFFkey,value,contentType,expiresAt,key64,value64\r\n'@a,'=1+1,'+a/b,,,\r\n"
                + "'@b,-5,a/b,,,\r\n'@c,\"x;=1\",a/b,,,\r\n",
            run.Text
        );
    }

    [Fact]
    public async Task Rows_cross_batches_and_pages_and_the_last_of_a_key_wins()
    {
        var import = await _user
            .Piping(Rows("many", 5100) + "many/0000,second\nmany/0000,last\nmany/old,x,2020-01-01T00:00:00Z")
            .SucceedsAsync("import", "--replace");
        var export = await _user.SucceedsAsync("export", "--prefix", "many/");

        Assert.Equal(
            ["Imported 5100 of 5102 rows. Later rows with the same key replaced the other 2. Skipped 1 expired row."],
            import.Lines
        );
        Assert.Equal(Enumerable.Range(1, 5099).Select(i => $"{i}").Prepend("last"), export.Members("value"));
        Assert.Equal(
            "Warning: line 5102 repeats the key 'many/0000' of line 2, "
                + "so that later rows would replace 2 rows of the file.\n",
            import.Errors + export.Errors
        );
    }

    [Fact]
    public async Task A_terminal_sees_progress_that_is_wiped_at_the_end()
    {
        var run = await (_user with { HasTerminal = true }).Piping(Rows("bar", 2)).SucceedsAsync("import");

        Assert.Contains("0% 0 of 2 rows stored", run.Errors, StringComparison.Ordinal);
        Assert.EndsWith(" \r", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_wrong_last_line_keeps_all_rows_out()
    {
        await _user
            .Piping(Rows("wrong", Importer.MaxBatchRows + 1) + "Total")
            .FailsAsync(2, $"Line {Importer.MaxBatchRows + 3}:", "import");

        Assert.Empty((await _user.SucceedsAsync("scan", "wrong/")).Output);
    }

    [Fact, OnlyInCi]
    public async Task A_refusal_of_the_server_says_how_far_the_import_came()
    {
        await _user
            .Piping($"{Rows("large", 2)}large/x,{new string('x', 1_100_000)}\nlarge/y,1")
            .FailsAsync(4, "Stopped at line 4, with 2 rows stored", "import");

        Assert.Equal(["large/0000", "large/0001"], (await _user.SucceedsAsync("scan", "large/", "--keys-only")).Lines);
    }

    [Fact]
    public async Task A_second_import_replaces_the_values_of_an_eventual_keyspace()
    {
        await _user.Piping("key,value\nbob,old").SucceedsAsync("import", "-k", "carts");
        await _user.Piping("key,value\nbob,new").SucceedsAsync("import", "--replace", "-k", "carts");

        Assert.Equal(
            ["new"],
            (await _user.RunAsync("get", "bob", "-k", "carts", "--json")).Members("value").Distinct()
        );
    }

    [Fact]
    public async Task A_level_is_for_eventual_keyspaces_only()
    {
        await _user.SucceedsAsync("put", "level", "1", "-k", "carts", "--level", "each");
        Assert.Equal(
            ["1"],
            (await _user.RunAsync("get", "level", "-k", "carts", "--level", "local", "--json")).Members("value")
        );
        await _user.SucceedsAsync("delete", "level", "-k", "carts", "--level", "all");

        await _user.FailsAsync(2, "--level is for eventual keyspaces", "put", "level", "1", "--level", "each");
    }

    [Fact]
    public async Task A_failed_export_leaves_the_previous_file()
    {
        var path = Path.Combine(_directory.Path, "kept.csv");
        await File.WriteAllTextAsync(path, "previous", Token);

        await _user.FailsAsync(3, "invalid_request", "export", path, "--as-of", "never");

        Assert.Equal(
            "previous",
            await File.ReadAllTextAsync(Assert.Single(Directory.GetFiles(_directory.Path)), Token)
        );
    }

    private static string Rows(string prefix, int count) =>
        "key,value,expiresAt\n" + string.Concat(Enumerable.Range(0, count).Select(i => $"{prefix}/{i:0000},{i}\n"));
}
