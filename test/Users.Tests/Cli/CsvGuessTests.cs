using System.Text;
using GrainDb.Cli.Files;

namespace GrainDb.Cli.Tests;

/// <summary>Import reads a file right, or names the line. Each case runs with every delimiter and line end.</summary>
[Collection(nameof(CliCluster))]
public sealed class CsvGuessTests(CliCluster fixture)
{
    private const string Own = "--key-from id";

    private static readonly User Offline = new("unused");

    [Theory, OnlyInCi]
    [InlineData("key,value\na,\"5 inch\nb,two\nc,7\"\nd,four", "", "line 2 opens a quote that closes in line 4.")]
    [InlineData("key,value,contentType\na,\"5\nb,7\"\n", "", "line 2 opens a quote that closes in line 3.")]
    [InlineData("id,a,b\n1,\"x,y\",\"\n2,z,\"\n", Own, "line 2 opens a quote that closes in line 3.")]
    [InlineData("id,a,b\n1,\"x,y\n\n2,x,y\n3,7\",z\n", Own, "line 2 opens a quote that closes in line 5.")]
    [InlineData("id,\"size\n1,7\"\n2,8\n", Own, "line 1 opens a quote that closes in line 2.")]
    [InlineData("id,a,b\n1,x,y\n2,x\n3,x,y\n4,x\n", Own, "line 3 has only 2 of 3 cells", "The file has 2 such places.")]
    [InlineData("id,a,b,c\n1,x,y,z\n2,x\n3,x,y,z\n4,x\ny,y,z\n", Own, "line 3 has only 2 of 4 cells")]
    [InlineData("id,a,b\n1,x\ny,z\n", Own, "line 2 has only 2 of 3 cells")]
    [InlineData("key,value,contentType\na,1,a/b\nb,2\nc,3,a/b\n", "", "line 3 has only 2 of 3 cells")]
    [InlineData("key,value,expiresAt\na,1,2030-01-31T12:00:00Z\nb,x\nc,y\n", "", "line 3 has only 2 of 3 cells")]
    [InlineData("key,value,contentType,note\na,1,a/b,\nb,2,a/b\nc,3\n", "", "line 3 has only 3 of 4 cells")]
    [InlineData("id,a,n\n1,x,5\n2,y\n3,z\n", Own + " --column-type n=number", "line 3 has only 2 of 3 cells")]
    [InlineData("id,name,note\n1,Lee,Bob,\n2,Ada,\n", Own, "line 2 has 4 cells, and other rows have 3.")]
    [InlineData(",kind,name\n1,id,Ada\n2,passport,Bob\n", Own, "line 1 has several cells", "--header-line 2")]
    [InlineData("\"Prices\nid,price\n1,2\n", Own, "line 1 leaves a quote open")]
    [InlineData("Sorted by,id\nid,name\n1,Ada\n", Own, "line 2 counts as a row, but looks like a header too")]
    [InlineData("key,value\na,1\nValue,Key\n2,b\n", "", "line 3 counts as a row, but looks like another header")]
    [InlineData("id,name\n---,----\n1,Ada\n", Own, "line 2 counts as a row, but looks like a rule")]
    [InlineData("key,value\na,1\n# old,unused\n", "", "line 3 counts as a row, but looks like a comment")]
    [InlineData("key,value\na,1\n\uFEFFb,2\n", "", "line 3 counts as a row", "byte-order mark")]
    [InlineData("id  ,name\n1   ,Ada\n", Own, "line 2 keeps the spaces around the cell '1   '")]
    [InlineData("id,phone\n1,'+49 30\n", Own, "line 2 loses the first apostrophe")]
    [InlineData("key,value\na,1\nTotal,1\n", "", "in line 3, may be a line of sums")]
    [InlineData("key,value\na,1\na,2\n", "--replace", "line 3 repeats the key")]
    [InlineData("Ada,1815\nBob,1990\n", "--number-rows", "line 1 counts as the header, but '1815' looks like data")]
    [InlineData("name,n\nAda,1\nTotal,1\n", "--number-rows", "in line 3, may be a line of sums")]
    [InlineData("key,value,ttl\na,1,1h\n", "", "ignored ttl")]
    [InlineData("key,value\n", "", "no rows")]
    public async Task A_doubt_is_one_warning_and_strict_refuses_it(string file, string options, params string[] parts)
    {
        foreach (var (user, _) in Dialects(file))
        {
            var run = await user.SucceedsAsync(Import(options));
            var strict = await user.FailsAsync(
                2,
                "--strict refuses the file for 1 warning.",
                Import($"{options} --strict")
            );

            Assert.All(parts, part => Assert.Contains(part, run.Errors, StringComparison.Ordinal));
            Assert.StartsWith(run.Errors, strict.Errors, StringComparison.Ordinal);
            Assert.Empty(strict.Output);
        }
    }

    [Theory]
    [InlineData(
        "id,name,city,zip\n1,Ada,London,N1\n2,Bob Lee\nJr,Paris,75001",
        Own,
        "Line 3: The rows from here to line 4"
    )]
    [InlineData("id,name,city,zip\n2,Bob Lee\nJr,Paris,75001", Own, "Line 2: The rows from here to line 3")]
    [InlineData("id,a,b,c\n1,x\nx,y\n\ny,z\n2,x,y,z\n3,x,y\ny,z\n", Own, "Line 2: The rows from here to line 5")]
    [InlineData("id,a,\n1,x,\n2,x\ny,\n", Own, "Line 3: The rows from here to line 4")]
    [InlineData("id,a,b,\n1,x,y\n2,x\ny,z\n", Own, "Line 3: The rows from here to line 4")]
    [InlineData("key,value,contentType\na,1,a/b\nb,x\ny,a/b\n", "", "Line 3: The rows from here to line 4")]
    [InlineData("ID number,kind,name\n1,id,Ada\n2,passport,Bob", Own, "Line 1: The line has too many cells")]
    [InlineData("Guests\n\nID number,kind,name\n1,id,\n", Own, "Its columns are: ID number, kind, name.")]
    [InlineData("name,text\nkey,value\na,1\n", "", "Its columns are: name, text.")]
    [InlineData("id,\"name\n1,Ada\n", Own, "Line 1: The quotes")]
    [InlineData("id,\"na\"me\n1,Ada\n", Own, "Line 1: The quotes")]
    [InlineData("\"full\nname\",id\nAda,1\nBob,2,x\n", Own, "Line 4: Column 3")]
    [InlineData("a,b\nid,c\n", Own + " --header-line 1", "Line 1: The line is no header")]
    [InlineData("\nid,c\n", Own + " --header-line 1", "It is empty.")]
    [InlineData("id,c\n1,2\n", Own + " --header-line 3", "the file ends before that line")]
    public async Task A_misread_is_refused(string file, string options, string cause)
    {
        foreach (var (user, _) in Dialects(file))
            await user.FailsAsync(2, cause, Import(options));
    }

    [Theory]
    [InlineData("\"full\nname\",id,city\nAda,1,London", Own, """{"full\nname":"Ada","id":"1","city":"London"}""")]
    [InlineData("\"Guests\nid,kind\"\nid,name\n1,Ada", Own, """{"id":"1","name":"Ada"}""")]
    [InlineData("\"Best\" guests, May\nid,a,b\n1,x,y", Own, """{"id":"1","a":"x","b":"y"}""")]
    [InlineData("id,a,b\n1,\"Main St\nLondon\",x", Own, """{"id":"1","a":"Main St\nLondon","b":"x"}""")]
    [InlineData("id,a,b\n1,x\n", Own, """{"id":"1","a":"x","b":""}""")]
    [InlineData("id,a,\n1,x\n2,y,\n", Own, """{"id":"1","a":"x"}""")]
    [InlineData("id, \"a\"\n1, \" x\"\n", Own, """{"id":"1","a":" x"}""")]
    [InlineData("id,\" a\"\n1, x\n", Own, """{"id":"1","a":" x"}""")]
    [InlineData(", id , a ,\n, 1 , x ,\n", Own, """{"id":"1","a":"x"}""")]
    [InlineData("Made,today\nid,a\n1,x", Own + " --header-line 2", """{"id":"1","a":"x"}""")]
    [InlineData("{draft}\nid,b\nid,a\n1,x", Own + " --header-line 3", """{"id":"1","a":"x"}""")]
    [InlineData("id,kind\n1,id", Own + " --header-line 1", """{"id":"1","kind":"id"}""")]
    public async Task A_clear_file_passes_strict(string file, string options, string firstRow)
    {
        foreach (var (user, end) in Dialects(file))
            Assert.Equal(
                firstRow.Replace(@"\n", Printing.Shown.Line(end), StringComparison.Ordinal),
                (await user.SucceedsAsync(Import($"{options} --strict"))).Members("json")[0]
            );
    }

    [Theory]
    [InlineData("key,value\na,\"{\n  \"\"x\"\": 1,\n  \"\"y\"\": 2,\n  \"\"z\"\": 3\n}\"\n")]
    [InlineData("key,value,contentType,expiresAt,key64,value64\n# a,\"1,2,3,4,5\nb,2\",,,,\n")]
    public async Task Documents_and_the_cells_of_an_export_may_span_lines(string file)
    {
        foreach (var (user, _) in Dialects(file))
            Assert.Single((await user.SucceedsAsync(Import("--strict"))).Lines);
    }

    [Fact]
    public Task An_export_passes_strict_although_its_last_key_is_total() =>
        Offline
            .Piping("key,value,contentType,expiresAt,key64,value64\na,1,a/b,,,\ntotal,1,a/b,,,\n")
            .SucceedsAsync(Import("--strict"));

    [Fact]
    public void The_search_for_the_header_does_not_copy_the_rows_for_each_line()
    {
        var rows = Enumerable.Range(0, 1000).Select(i => $"k{i},\"{new string('x', 2000)}\"\n");
        using var file = new MemoryStream(Encoding.UTF8.GetBytes($"key,value\n{string.Concat(rows)}"));
        using var text = new SourceText(file, encoding: null);
        var layout = new RowLayout(default, null, new ExpiryParser(null, null));

        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.NotNull(new CsvHeaderSearch(text, layout, new CsvOptions(), new LineWarnings()).Find());

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 20 * file.Length);
    }

    [Theory]
    [InlineData("x;\"a,id,b\";id\n1;2;3\n", "")]
    [InlineData("\"a\nb,id,c\";id\n1;3\n", "")]
    [InlineData("sep=;\nid,note;id\n1,2;3\n", "")]
    [InlineData("id,note;id\n1,2;3\n", "--delimiter ;")]
    public async Task A_name_may_hold_another_delimiter(string file, string options) =>
        Assert.Equal(["3"], (await Offline.Piping(file).SucceedsAsync(Import($"{Own} {options}"))).Members("key"));

    [Theory]
    [InlineData("id,note;id\n1,2;3\n", Own, "Line 1: The header fits the delimiters ',' and ';'")]
    [InlineData("number;tags\n1;a,id,b\n", Own, "Its columns are: number, tags.")]
    [InlineData("key,value\na,x\ry,z\n", "--strict", "line 2 ends with a carriage return alone")]
    [InlineData("{\"key\":\"a\",\"value\":1}", "--format jsonl --header-line 1", "are for CSV")]
    public Task Mixed_forms_are_not_guessed(string file, string options, string cause) =>
        Offline.Piping(file).FailsAsync(2, cause, Import(options));

    [Fact]
    public async Task The_search_for_the_header_is_bounded_and_its_line_lifts_the_bound()
    {
        var titles = Offline.Piping($"{string.Concat(Enumerable.Repeat("title\n", 1500))}key,value\na,1\n");
        var wide = Offline.Piping($"key,value,{new string('x', 5 << 20)}\na,1\n");

        await titles.FailsAsync(2, "give --header-line", Import(""));
        Assert.Equal(["a"], (await titles.SucceedsAsync(Import("--header-line 1501"))).Members("key"));
        await wide.FailsAsync(2, "in 4194304 characters", Import(""));
    }

    [Fact]
    public async Task Strict_stores_no_batch_before_a_warning_in_the_last_line()
    {
        var rows = Enumerable.Range(0, Importer.MaxBatchRows * 2).Select(i => $"strict/{i},x,y\n");

        await fixture
            .User.Piping($"id,a,b\n{string.Concat(rows)}strict/last,x\n")
            .FailsAsync(2, "Nothing is stored.", "import", "--key-from", "id", "--strict");

        Assert.Empty((await fixture.User.SucceedsAsync("scan", "strict/")).Output);
    }

    private static string[] Import(string options) =>
        ["import", "--dry-run", "--json", .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries)];

    private static IEnumerable<(User User, string End)> Dialects(string file) =>
        from delimiter in ",;\t|"
        from end in (string[])["\n", "\r\n", "\r"]
        select (Offline.Piping(file.Replace(',', delimiter).ReplaceLineEndings(end)), end);
}
