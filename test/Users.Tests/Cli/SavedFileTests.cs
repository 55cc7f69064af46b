using System.Text;
using GrainDb.Cli.Data;
using GrainDb.Cli.Files;
using GrainDb.Client;

namespace GrainDb.Cli.Tests;

/// <summary>Files as people and spreadsheets save them. A dry run needs no server.</summary>
public sealed class SavedFileTests
{
    private static readonly User Offline = new("unused");

    [Theory]
    [InlineData("key,value\nä,\"1,5\"\nb,007\n")]
    [InlineData("sep=;\r\nKey;Value\r\nä;1,5\r\nb;007")]
    [InlineData("value\tkey\r1,5\tä\r007\tb\r")]
    [InlineData("Prices, \"new;;;\n;;;\n;KEY;VALUE;\n;ä;1,5;\n\n;;;\n;b;007;\n")]
    [InlineData("key, value\nä, \"1,5\"\nb, 007\n")]
    [InlineData("key|value|expiresAt\nä|1,5|\nb|007\n")]
    [InlineData("key|value|expiresAt\nä|1,5\nb|007")]
    [InlineData("key|value|Content-Type|expires_at\nä|1,5\nb|007||\n")]
    [InlineData(
        "\r\n{\"key\":\"\\u00e4\",\"value\":\"1,5\",\"expiresAt\":null}\r\n\r\n"
            + "\uFEFF{\"Key\":\"b\",\"value64\":\"MDA3\",\"version\":\"1\"}"
    )]
    public async Task Every_spelling_in_every_encoding_gives_the_same_rows(string file)
    {
        foreach (
            var encoding in new[]
            {
                new UTF8Encoding(false),
                Encoding.UTF8,
                Encoding.Unicode,
                Encoding.BigEndianUnicode,
                new UnicodeEncoding(false, false),
                Encoding.UTF32,
            }
        )
        {
            var run = await (Offline with { Input = [.. encoding.Preamble, .. encoding.GetBytes(file)] }).SucceedsAsync(
                "import",
                "--dry-run",
                "--json"
            );

            Assert.Equal(["ä", "b"], run.Members("key"));
            Assert.Equal(["1,5", "007"], run.Members("value"));
        }
    }

    [Theory]
    [InlineData("id,name\n1,Ada", "Line 1: There is no header")]
    [InlineData("key,value,value\n", "Line 1: Two columns")]
    [InlineData("{\"id\":1}", "name that with --key-from")]
    [InlineData("Title\r\nkey,value\r\na,\"x\r\ny\nz\"\r\n\r\nb,1,5", "Line 7: Column 3 holds '5'")]
    [InlineData("key,value\na,\"open\nb,2\n", "Line 2: The quotes")]
    [InlineData("key,value\na,\"say \"hi\" now\"\n", "Line 2: The quotes")]
    [InlineData("key,value\na,\"cut \"\"", "Line 2: The quotes")]
    [InlineData("key,value\na,1\nPage 1 of 1", "Line 3: The line has only the cell")]
    [InlineData("key,value\na,1\n\uFEFFkey,value", "Line 3: The line repeats the header")]
    [InlineData("key,value\na,\"", "Line 2: The quotes")]
    [InlineData("key,value,contentType\r\na,1000,a/b\r\nb,10", "Line 3: The file seems cut off")]
    [InlineData("key,value\n,1", "Line 2: The row has no key")]
    [InlineData("key,value,value64\na,1,MQ", "exactly one of")]
    [InlineData("key,value,contentType\na,1,text", "The content type is 'text'")]
    [InlineData("key,value,expiresAt\na,1,01/02/2030", "--date-format")]
    [InlineData("key,value,expiresAt\na,1,47515", "no clear date")]
    [InlineData("key,value,expiresAt\na,1,2030-02-01 12:00", "--time-zone")]
    [InlineData("key,value,expiresAt\na,1,9999-12-31T00:00:00Z", "3650 days")]
    [InlineData("[\n {\"key\":\"a\"}]", "JSON array")]
    [InlineData("{\"key\":\"a\",\"value\":1}\n{\"key\":", "Line 2: The JSON is not valid")]
    [InlineData("{\"key\":\"a\",\"key\":\"b\",\"value\":1}", "twice")]
    [InlineData("{\"key\":\"a\"}", "exactly one of")]
    [InlineData("{\"key\":\"\\ud800\",\"value\":1}", "surrogate")]
    [InlineData("PK\u0003\u0004", "Save the sheet as CSV")]
    public Task A_file_that_is_not_clear_is_refused_with_its_cause(string file, string cause) =>
        Offline.Piping(file).FailsAsync(2, cause, "import", "--dry-run");

    [Theory]
    [InlineData("Prices\n\nkey,value\na,1", "Skipped 2 lines")]
    [InlineData("key,value,ttl\na,1,1h", "ignored ttl")]
    [InlineData(
        "key,value,a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q,r,s,t,u\n1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1",
        "t, and more"
    )]
    [InlineData("key,value\na,1\nTotal,1", "line of sums")]
    [InlineData("", "no rows")]
    public async Task What_may_be_a_surprise_is_said(string file, string remark) =>
        Assert.Contains(
            remark,
            (await Offline.Piping(file).SucceedsAsync("import", "--dry-run")).Errors,
            StringComparison.Ordinal
        );

    [Fact]
    public async Task A_code_page_is_not_guessed()
    {
        var user = Offline with { Input = [.. "key,value\na,5\" disk\nb,"u8, 0x80] };

        await user.FailsAsync(2, "Line 3: The text is not utf-8", "import", "--dry-run");
        Assert.Equal(
            ["5\" disk", "€"],
            (await user.SucceedsAsync("import", "--dry-run", "--json", "--encoding", "windows-1252")).Members("value")
        );
    }

    [Theory]
    [InlineData("2030-02-01T14:00:00+01:00")]
    [InlineData("2030-02-01 14:00:00+01")]
    [InlineData("2030-02-01 13:00:00 UTC")]
    [InlineData("01.02.2030 13:00", "--time-zone", "UTC")]
    [InlineData("Feb 1, 2030 1:00 PM", "--time-zone", "UTC")]
    [InlineData("2/1/30 1:00:00 PM", "--time-zone", "UTC", "--date-format", "M/d/yy")]
    [InlineData("01/02/2030 13:00", "--time-zone", "UTC", "--date-format", "d/M/yyyy")]
    public async Task Spellings_of_one_time(string time, params string[] options)
    {
        var run = await Offline
            .Piping($"key;value;expiresAt\na;1;{time}")
            .SucceedsAsync(["import", "--dry-run", "--json", .. options]);

        Assert.Equal(["2030-02-01T13:00:00.000Z"], run.Members("expiresAt"));
    }

    [Theory]
    [InlineData("ID;\nID;Name\n7;Zoë\n", """{"ID":"7","Name":"Zoë"}""")]
    [InlineData("""{"id": 7, "name": "Zoë"}""", """{"id": 7, "name": "Zoë"}""")]
    public async Task A_row_of_any_table_becomes_a_document(string file, string document)
    {
        string[] import = ["import", "--dry-run", "--json", "--key-from", "id", "--add-prefix", "people/"];

        var whole = await Offline.Piping(file).SucceedsAsync(import);

        Assert.Equal(["people/7"], whole.Members("key"));
        Assert.Equal([document], whole.Members("json"));
        Assert.Equal(
            ["Zoë"],
            (await Offline.Piping(file).SucceedsAsync([.. import, "--value-from", "name"])).Members("value")
        );
    }

    [LongTheory]
    [InlineData(",")]
    [InlineData("\t")]
    public void Every_short_text_of_awkward_characters_comes_back_from_CSV(string delimiter)
    {
        string[] signs = ["", "'", "=", "-", "1", "\"", ",", " ", "\t", "\n", "\r", "#", "\uFEFF"];
        var texts = from a in signs[1..] from b in signs from c in signs from d in signs select a + b + c + d;
        var rows = texts.Select(text => new Row(text, (Blob)text, ExpiresAt: null)).ToList();
        using var file = new MemoryStream();

        using (var csv = new CsvExport(file, delimiter, isEventual: false))
            rows.ForEach(csv.Write);

        Assert.Equal(
            rows,
            new ImportFile(file, new RowLayout(default, null, new ExpiryParser(null, null)))
                .Read()
                .Select(found => found.Row)
        );
    }
}
