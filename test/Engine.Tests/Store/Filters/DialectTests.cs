using System.Text;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Queries;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Tests.Filters;

/// <summary>What the model of <see cref="FilterTests"/> does not have. JSON has single quotes here.</summary>
public sealed class DialectTests
{
    [Theory]
    [InlineData("{'path':'$.a','as':'time','eq':'2030-01-31T00:00:00Z'}", "{'a':'2030-01-31'}")]
    [InlineData("{'path':'$.a[*]','eq':1}", "{'a':{'$values':[1]}}")]
    public void A_plain_query_takes_a_date_for_a_time_and_values_for_a_list(string where, string value) =>
        Assert.True(ParsedQuery.Of(new("k") { Where = Bytes(where) }).Where.Holds(Bytes(value)));

    [Theory]
    [InlineData("{'path':'$[\\'a.b\\'][0][\\'\\']','eq':1}", "{'a.b':[{'':1}]}", "{'a':{'b':[{'':1}]}}")]
    [InlineData("{'path':'$.é[\\'k\\']','read':{'ignoreCase':true},'eq':1}", "{'É':{'k':1}}", "{'é':{'K':1}}")]
    [InlineData(
        "{'path':'$.a.n','read':{'refs':true},'eq':1}",
        "{'b':[{'n':1,'$id':'2'}],'a':{ '$ref':'2'}}",
        "{'a':{'$ref':'2'}}"
    )]
    [InlineData("{'path':'$','as':'pairs','any':{'path':'$[1]','eq':1}}", "{'a':2,'b':1}", "[[0,1]]")]
    [InlineData("{'path':'$','as':'lowercase','eq':'σⱥ'}", "'ΣȺ'", "'ςȺ'")]
    public void A_condition_tells_two_values_apart(string where, string match, string other)
    {
        var condition = new QueryParser().ReadCondition(Bytes(where));

        Assert.Equal((true, false), (condition.Holds(Bytes(match)), condition.Holds(Bytes(other))));
    }

    [Fact]
    public void A_stored_index_keeps_a_path_that_a_new_one_cannot_have()
    {
        var index = new IndexDefinition("i", [], [], """[{"path":"$.tags.*"}]""");

        var entries = new IndexLayout(index).EntriesOf("k"u8, Bytes("{'tags':{'*':true}}"));

        Assert.Equal([IndexLayout.EntryMark, SortKey.True, (byte)'k'], Assert.Single(entries));
    }

    [Fact]
    public void An_order_over_several_rules_is_told_of_no_index_that_it_cannot_get()
    {
        var keyspace = new KeyspaceDescriptor
        {
            Name = "k",
            Regions = new() { Home = "eu", Rules = [new("o/us", "us")] },
        };

        Assert.EndsWith("Use a prefix that lies under one.", AdviceFor("o/"), StringComparison.Ordinal);
        Assert.Contains("PUT", AdviceFor("o/us"), StringComparison.Ordinal);

        string AdviceFor(string prefix) =>
            ParsedQuery.Of(new("k") { Prefix = Bytes(prefix), OrderBy = Bytes("{'path':'$.a'}") }).Advise(keyspace);
    }

    /// <summary>To follow each reference anew would take 2000 to the power of 12 steps.</summary>
    [Fact]
    public void References_in_a_circle_are_followed_once()
    {
        var value = $"{{'$id':'1','a':[{string.Join(',', Enumerable.Repeat("{'$ref':'1'}", 2000))}]}}";
        var where = Enumerable
            .Range(0, 12)
            .Aggregate("{'path':'$.a[*].n','read':{'refs':true},'eq':1}", (inner, _) =>
                $"{{'path':'$.a','read':{{'refs':true}},'any':{inner}}}"
            );

        Assert.False(new QueryParser().ReadCondition(Bytes(where)).Holds(Bytes(value)));
    }

    /// <summary>
    /// Stored entries depend on the tables. If a later .NET knows more letters, leave those out here.
    /// </summary>
    [Fact]
    public void Letters_have_the_case_and_the_white_space_of_dotnet()
    {
        var letters = Enumerable
            .Range(0, Effort.Of(0x2200, 0x20000))
            .Where(Rune.IsValid)
            .Select(char.ConvertFromUtf32)
            .ToList();
        var buffer = new byte[4];
        foreach (var letter in letters)
        {
            var bytes = Encoding.UTF8.GetBytes(letter);
            Assert.Equal(
                letter.ToLowerInvariant(),
                Encoding.UTF8.GetString(buffer, 0, Letters.Lower(bytes, folds: false, buffer))
            );
            Assert.Equal(letter, Fold(letter), StringComparer.OrdinalIgnoreCase);
            Assert.Equal(string.IsNullOrWhiteSpace(letter), Letters.Trim(bytes).IsEmpty);
        }

        Assert.Equal(letters.Distinct(StringComparer.OrdinalIgnoreCase).Count(), letters.DistinctBy(Fold).Count());

        static string Fold(string letter) => Encoding.UTF8.GetString(Letters.Fold(Encoding.UTF8.GetBytes(letter)));
    }

    [Theory]
    [InlineData("1")]
    [InlineData("2")]
    [InlineData("3", "61")]
    [InlineData("4")]
    [InlineData("5", "61")]
    [InlineData("6", "800361")]
    [InlineData("7", "000161")]
    [InlineData("8", "0002")]
    public void The_row_of_progress_keeps_its_format(string state, string rest = "")
    {
        var bytes = Convert.FromHexString($"0{state}{new string('1', 32)}{rest}");

        var row = ProgressRow.Decode(bytes);

        Assert.Equal(bytes, row.Encode());
        Assert.Equal(state is "1" or "3" or "7", row.Built is not null);
        Assert.Equal(
            state switch
            {
                "1" or "2" or "5" => EntrySet.Narrow,
                "3" or "4" or "6" => EntrySet.Wide,
                _ => EntrySet.Lenient,
            },
            row.EntriesAt("a"u8)
        );
    }

    [Theory]
    [InlineData("0000", "")]
    [InlineData("00027A7A", "7A7A")]
    public void The_row_of_a_chunk_keeps_its_end_until_the_build_has_reached_it(string stored, string end)
    {
        var bytes = Convert.FromHexString($"09{stored}07{new string('1', 32)}000161");

        var row = ProgressRow.Decode(bytes);

        Assert.Equal(bytes, row.Encode());
        Assert.Equal(end, Convert.ToHexString(row.Writing([(byte)'b']).Reaching([(byte)'b']).ChunkEnd!));
        Assert.Equal(end is "", row.Reaching("zz"u8.ToArray()).ChunkEnd is not null);
        Assert.Null(row.Reaching(null).ChunkEnd);
    }

    private static byte[] Bytes(string json) => Encoding.UTF8.GetBytes(json.Replace('\'', '"'));
}
