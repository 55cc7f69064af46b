using System.Text;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Queries;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Queries;
using GrainDb.Shared;

namespace GrainDb.Engine.Tests.Filters;

/// <summary>Stored entries depend on these rules, so they never change. JSON has single quotes here.</summary>
public sealed class LenientEntriesTests
{
    private const string Usual = "'bb000000-0000-0000-0000-00000000000a'";

    [Theory]
    [InlineData("Number", "'-012.50e+1'", "-012.50e+1")]
    [InlineData("Number", "'\\u0031.'", "1.")]
    [InlineData("Number", "'NaN'", "false")]
    [InlineData("Number", "'-Infinity'", "-1e999")]
    [InlineData("Number", "'1e'", "")]
    [InlineData("Number", "'-.'", "")]
    [InlineData("Number", "' 1'", "")]
    [InlineData("LooseNumber", "' 1,000.5 '", "1000.5")]
    [InlineData("LooseNumber", "''", "null")]
    [InlineData("LooseNumber", "',1'", "")]
    [InlineData("Guid", "'BB000000-0000-0000-0000-00000000000a'", Usual)]
    [InlineData("Guid", "'(bb000000-0000-0000-0000-00000000000a)'", Usual)]
    [InlineData("Guid", "'BB00000000000000000000000000000A'", Usual)]
    [InlineData("Guid", Usual, "")]
    [InlineData("Guid", "'BX000000-0000-0000-0000-00000000000A'", "")]
    [InlineData("Time", "'2030-01-31T12:00'", "'2030-01-31T12:00:00'")]
    [InlineData("Time", "'2030-01-31T12:00:00.5-05'", "'2030-01-31T12:00:00.5-05:00'")]
    [InlineData("Time", "'2030-01-31T12:00+0530'", "'2030-01-31T12:00:00+05:30'")]
    [InlineData("Time", "'2030-01-31T12:00:00+05:30'", "")]
    [InlineData("Time", "'2030-02-31T12:00'", "")]
    [InlineData("Clock", "'9:5'", "'09:05:00'")]
    [InlineData("Clock", "'-1.02:03:04.50'", "'-1.02:03:04.5000000'")]
    [InlineData("Clock", "'02:03:04'", "")]
    [InlineData("Clock", "'a:03'", "")]
    [InlineData("Boolean", "'FALSE'", "false")]
    public void A_spelling_keeps_its_conversion(string type, string json, string converted) =>
        Assert.Equal(Bytes(converted), Spellings.Convert(Bytes(json), Enum.Parse<MemberType>(type)));

    [Theory]
    [InlineData("application/json", "{'a':'x','b':1}", "010679000402813100")]
    [InlineData("text/plain", "{'a':'x','b':1}", "100679000402813100")]
    [InlineData("application/json", "\uFEFF{'a':'x','b':'1'}", "10067900063200 120679000402813100")]
    [InlineData("application/json", "{'a':'0','b':'0'}", "01063100063100 110401063100 120631000401 1304010401")]
    [InlineData("text/plain", "{'a':", "")]
    public void An_entry_has_the_mark_of_its_converted_fields(string contentType, string value, string entries)
    {
        var layout = new IndexLayout(new("i", [], [], """[{"path":"$.a"},{"path":"$.b"}]"""));

        Assert.Equal(entries, EntriesIn(EntrySet.Lenient));
        Assert.Equal(
            entries.StartsWith("01", StringComparison.Ordinal) ? entries.Split(' ')[0] : "",
            EntriesIn(EntrySet.Wide)
        );

        string EntriesIn(EntrySet set) =>
            string.Join(' ', layout.EntriesOf([], contentType, Bytes(value), set).Select(Convert.ToHexString));
    }

    [Fact]
    public void A_key_gets_no_more_lenient_entries_than_an_array_could()
    {
        var layout = new IndexLayout(new("i", [], [], """[{"path":"$[*]"}]"""));

        // Each is both a number and a GUID.
        var texts = Enumerable.Range(0, QueryLimits.MaxIndexedElements).Select(number => $"'{number:D32}'");
        var value = Bytes($"[{string.Join(',', texts)}]");

        var entries = layout.EntriesOf([], "application/json", value, EntrySet.Lenient, onlyLenient: true);
        Assert.Equal([LenientEntries.FirstMark, IndexLayout.LongArray], Assert.Single(entries));
    }

    [Theory]
    [InlineData("{'typed':true,'limit':1}", "{'limit':1}")]
    [InlineData("{'read':{'type':'guid', 'guidKeys':true},'typed':true}", "{'read':{}}")]
    [InlineData("{'ranks':{'type':1},'eq':'type','ne':'\\ud800'}", "{'ranks':{'type':1},'eq':'type','ne':'\\ud800'}")]
    public void A_strict_query_loses_only_its_types(string typed, string strict) =>
        Assert.Equal(Bytes(strict), StrictQuery.Of(Bytes(typed)).Where(each => each != ' '));

    /// <summary>The node would pass it on to leaders of 0.7.0, and to an index that lacks its entries.</summary>
    [Fact]
    public void A_query_that_is_not_typed_can_have_no_type()
    {
        var request = new QueryRequest("k") { Where = Bytes("{'path':'$.a','read':{'type':'number'},'eq':1}") };

        Assert.Throws<GrainDbException>(() => ParsedQuery.Of(request));
        Assert.False(ParsedQuery.Of(request with { IsTyped = true }).Where.Holds(Bytes("{'a':'1'}")));
        Assert.True(ParsedQuery.Of(request with { IsTyped = true }, isLenient: true).Where.Holds(Bytes("{'a':'1'}")));
    }

    private static byte[] Bytes(string json) => Encoding.UTF8.GetBytes(json.Replace('\'', '"'));
}
