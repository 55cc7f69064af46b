using CsCheck;
using GrainDb.Cli.Files;

namespace GrainDb.Cli.Tests;

/// <summary>The keys and the nulls of a user's own table, and the count of rows that share a key.</summary>
[Collection(nameof(CliCluster))]
public sealed class OwnTableTests(CliCluster fixture)
{
    private const string Lines = "order,product,count\n10,a,1\n10,b,2\n11,a,3\n10,c,4\n";

    private static readonly User Offline = new("unused");

    [Fact]
    public async Task The_warning_and_the_summary_count_the_rows_that_are_replaced()
    {
        var user = fixture.User.Piping(Lines);

        var text = await user.SucceedsAsync("import", "--key-from", "order", "--add-prefix", "lines/", "--replace");
        var json = await user.SucceedsAsync(
            "import",
            "--key-from",
            "order",
            "--add-prefix",
            "lines/",
            "--replace",
            "--json"
        );

        Assert.Equal(["Imported 2 of 4 rows. Later rows with the same key replaced the other 2."], text.Lines);
        Assert.Equal(
            "Warning: line 3 repeats the key 'lines/10' of line 2, so that later rows would "
                + "replace 2 rows of the file. To keep all, add another --key-from, or --number-rows.\n",
            text.Errors
        );
        Assert.Equal(["""{"imported":4,"expired":0,"leased":0,"replaced":2,"keys":2,"unchanged":0}"""], json.Lines);
        Assert.Equal(2, (await fixture.User.SucceedsAsync("export", "--prefix", "lines/")).Lines.Length);
    }

    [Fact]
    public Task Strict_refuses_a_repeated_key_however_far_its_rows_are_apart() =>
        Offline
            .Piping($"id,x\n{string.Concat(Enumerable.Range(0, 10_002).Select(id => $"{id},\n"))}0,\n")
            .FailsAsync(2, "line 10004 repeats the key '0' of line 2", DryRun("--key-from id --replace --strict"));

    [Fact]
    public Task A_row_that_is_skipped_replaces_nothing() =>
        Offline.Piping("key,value,expiresAt\na,1,\na,2,2020-01-01T00:00:00Z\n").SucceedsAsync(DryRun("--strict"));

    [Fact]
    public void Repeated_keys_are_counted_exactly_when_they_do_not_fit_into_memory() =>
        Gen.Select(Gen.Int[0, 400].Array[0, 700], Gen.Int[1, 300])
            .Sample(
                (keys, runLength) =>
                {
                    using var repeated = new RepeatedKeys(runLength);
                    foreach (var (line, key) in keys.Index())
                        repeated.Add(line, $"{key}");

                    var again = keys.Index().Where(row => Array.IndexOf(keys, row.Item) < row.Index).ToList();
                    Assert.Equal(
                        again is [var first, ..]
                            ? new(again.Count, first.Index, Array.IndexOf(keys, first.Item))
                            : default(Repetitions),
                        repeated.Count(CancellationToken.None)
                    );
                },
                iter: 50
            );

    [Theory]
    [InlineData(Lines, "--key-from order --key-from product", "10/a 10/b 11/a 10/c")]
    [InlineData(Lines, "--key-from Product --key-from order --value-from count", "a/10 b/10 a/11 c/10")]
    [InlineData("a,b\n1,2\n", "--key-from a --key-from b", "1/2")]
    [InlineData("{\"a\":1,\"b\":\"x\"}", "--key-from a --key-from b", "1/x")]
    [InlineData("Title\n\nname,city\nAda,x\n\nAda,x\n", "--number-rows --add-prefix p/", "p/0000000001 p/0000000002")]
    [InlineData("{\"a\":1}\n\n{\"a\":1}", "--number-rows", "0000000001 0000000002")]
    [InlineData("a,b\n7,x\n7,y\n", "--number-rows --key-from a", "7/0000000001 7/0000000002")]
    [InlineData("a,b\n7,x\n", "--number-rows --value-from b", "0000000001")]
    [InlineData("country,2020\nNA,1\n", "--number-rows --header-line 1", "0000000001")]
    [InlineData("name\nAda\n\n\"Lee, Bob\"\n", "--number-rows", "0000000001 0000000002")]
    [InlineData("name\nLee; Bob\n", "--number-rows --header-line 1", "0000000001")]
    [InlineData("Title\nname\nAda\n", "--number-rows --value-from name", "0000000001")]
    [InlineData("name\nAda\n", "--number-rows --key-from name", "Ada/0000000001")]
    [InlineData("a,b\nx/y,z\n", "--key-from a", "x/y")]
    [InlineData("a,b\nx/y,z\n", "--key-from a --key-from b --number-rows", "x/y/z/0000000001")]
    public async Task A_key_has_its_columns_and_then_the_number_of_its_row(string file, string options, string keys) =>
        Assert.Equal(
            keys.Split(' '),
            (await Offline.Piping(file).SucceedsAsync(DryRun($"{options} --strict"))).Members("key")
        );

    [Theory]
    [InlineData("Ada,London\nBob,Paris\n", "--number-rows", "Line 1 counts as the header: Ada, London.")]
    [InlineData("Ada\nBob\n", "--number-rows", "Line 1 counts as the header: Ada.")]
    [InlineData("a,b\n1,2\n", "--number-rows --header-line 1", "")]
    [InlineData("a,b\n1,2\n", "--number-rows --key-from a", "")]
    public async Task A_note_names_a_header_that_is_guessed(string file, string options, string note) =>
        Assert.Equal(
            note,
            (await Offline.Piping(file).SucceedsAsync(DryRun($"{options} --strict"))).Errors.Split(" If it is")[0]
        );

    [Theory]
    [InlineData("a,b\nx,y\nx,y/z\n", "line 3 has a / in 'y/z'")]
    [InlineData("{\"a\":\"x/y\",\"b\":1}", "line 1 has a / in 'x/y'")]
    public Task A_separator_in_a_part_of_a_key_gets_a_warning(string file, string warning) =>
        Offline.Piping(file).FailsAsync(2, warning, DryRun("--key-from a --key-from b --strict"));

    [Fact]
    public void Without_a_temporary_file_the_count_of_repeated_keys_stops_and_says_why()
    {
        var missing = Path.Combine(Path.GetTempPath(), $"{Guid.NewGuid():N}", "runs");
        using var repeated = new RepeatedKeys(runLength: 3, () => File.Create(missing));

        foreach (var (line, key) in "abaab".Index())
            repeated.Add(line, $"{key}");

        Assert.Equal(new(Rows: 1, FirstLine: 2, ReplacedLine: 0), repeated.Count(CancellationToken.None));
        Assert.Contains(missing, repeated.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public Task A_title_that_may_be_taken_for_the_header_of_numbered_rows_gets_a_warning() =>
        Offline
            .Piping("Sales, by region\nregion,total\nEU,1\n")
            .FailsAsync(2, "Say which it is with --header-line 1 or 2", DryRun("--number-rows --strict"));

    [Fact]
    public async Task The_text_of_null_counts_in_all_columns_except_those_that_are_strings()
    {
        var run = await Offline
            .Piping("country,mass,sex,note\nNA, NA ,NULL,na\nDE,3,\"NA\",NA!\n")
            .SucceedsAsync(
                DryRun(
                    "--key-from country --null NA --null NULL --column-type mass=number --column-type country=string"
                )
            );

        Assert.Equal(
            [
                """{"country":"NA","mass":null,"sex":null,"note":"na"}""",
                """{"country":"DE","mass":3,"sex":null,"note":"NA!"}""",
            ],
            run.Members("json")
        );
    }

    [Theory]
    [InlineData("a,b\n1,\n", "--key-from a --key-from b", "Line 2: The row has no key: 'b' is empty")]
    [InlineData("a,b\nNA,1\n", "--key-from a --null NA", "Line 2: The row has no key: 'a' is empty or null")]
    [InlineData("a,b\n1,2\n", "--key-from a --key-from c", "no header with the columns 'a' and 'c'")]
    [InlineData("a,b\n1,2\n", "", "For a table without a key, give --number-rows")]
    [InlineData("a,b\n1,NA\n", "--key-from a --column-type b=number", "If that string means null, name it with --null")]
    [InlineData("key,value\na,NA\n", "--null NA", "--null are for your own table")]
    [InlineData("{\"a\":1}", "--key-from a --null NA", "--null are for CSV")]
    public Task A_refusal_names_the_column_or_the_option_that_helps(string file, string options, string cause) =>
        Offline.Piping(file).FailsAsync(2, cause, DryRun(options));

    private static string[] DryRun(string options) =>
        $"import --dry-run --json {options}".Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
