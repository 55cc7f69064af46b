namespace GrainDb.Cli.Tests;

[Collection(nameof(CliCluster))]
public sealed class ColumnTypeTests(CliCluster fixture)
{
    private static readonly User Offline = new("unused");

    [Fact]
    public async Task Typed_cells_are_stored_with_their_digits_and_other_cells_stay_strings()
    {
        await fixture
            .User.Piping(
                "id;Unit Price;sold;tags;zip\n1.0;12345678901234567890.10;TRUE;\"[1.50, \"\"a\"\"]\";007\n2; ;;;\n"
            )
            .SucceedsAsync([
                .. "import --strict --key-from id --add-prefix typed/ --column-type id=number".Split(' '),
                .. "--column-type unit_price=number --column-type sold=boolean --column-type tags=json".Split(' '),
            ]);

        Assert.Equal(
            """{"id":1.0,"Unit Price":12345678901234567890.10,"sold":true,"tags":[1.50, "a"],"zip":"007"}""",
            (await fixture.User.SucceedsAsync("get", "typed/1.0")).Text.TrimEnd()
        );
        Assert.Equal(
            """{"id":2,"Unit Price":null,"sold":null,"tags":null,"zip":""}""",
            (await fixture.User.SucceedsAsync("get", "typed/2")).Text.TrimEnd()
        );
    }

    [Fact]
    public async Task A_typed_column_alone_is_a_JSON_value()
    {
        var run = await Offline
            .Piping("key,a=b\nx, -1E+3\n")
            .SucceedsAsync("import", "--dry-run", "--json", "--value-from", "a=b", "--column-type", "a=b=number");

        Assert.Equal(["-1E+3"], run.Members("json"));
    }

    [Theory]
    [InlineData("number", "1,5")]
    [InlineData("number", "007")]
    [InlineData("number", "+5")]
    [InlineData("number", "5.")]
    [InlineData("number", "5 €")]
    [InlineData("number", "NaN")]
    [InlineData("number", "true")]
    [InlineData("boolean", "1")]
    [InlineData("json", "text")]
    [InlineData("json", "1,2")]
    [InlineData("json", "[1")]
    public Task A_cell_that_does_not_fit_refuses_the_file(string type, string cell) =>
        Offline
            .Piping($"id;x\n1;\n2;{cell}\n")
            .FailsAsync(
                2,
                $"Line 3: The column 'x' holds '{cell}'",
                $"import --dry-run --key-from id --column-type x={type}".Split(' ')
            );

    [Theory]
    [InlineData("id,x\n", "--key-from id --column-type y=number", "fits 0 columns. The header has: id, x.")]
    [InlineData("id,a b,A_B\n", "--key-from id --column-type ab=number", "fits 2 columns")]
    [InlineData("id,x\n", "--key-from id --column-type x=number --column-type X=json", "the column 'x' twice")]
    [InlineData("id,x\n", "--key-from id --column-type x=date", "it must be COLUMN=number")]
    [InlineData("id,x\n", "--key-from id --column-type number", "it must be COLUMN=number")]
    [InlineData("key,value\n", "--column-type value=number", "Give --key-from")]
    [InlineData("{\"id\":1}", "--key-from id --column-type id=number", "are for CSV")]
    public Task A_type_that_cannot_apply_is_refused(string file, string options, string cause) =>
        Offline.Piping(file).FailsAsync(2, cause, $"import --dry-run {options}".Split(' '));
}
