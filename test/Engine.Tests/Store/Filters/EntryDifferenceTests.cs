using System.Text;
using GrainDb.Engine.Filters;
using GrainDb.Simulation.Queries;

namespace GrainDb.Engine.Tests.Filters;

public sealed class EntryDifferenceTests
{
    private const string Json = QueriedKeys.Json;

    [Fact]
    public void It_gives_the_difference_between_the_entries_of_all_dialects()
    {
        foreach (var seed in Enumerable.Range(Effort.FirstSeed, Effort.Of(100, 5_000)))
        {
            var random = new Random(seed);
            var keys = new QueriedKeys(random, drawsUnset: seed % 2 == 1, isLenient: seed % 3 > 0);
            foreach (var index in keys.Indexes)
            {
                for (var count = 0; count < 20; count++)
                    Compare(
                        index.Fields,
                        keys.Draw.Any(EntrySet.Narrow, EntrySet.Wide, EntrySet.Lenient, EntrySet.Lenient),
                        before: count % 2 == 0 ? "" : keys.Draw.Document(),
                        after: keys.Draw.Document()
                    );
            }
        }
    }

    [Theory]
    [InlineData("{'path':'$.a'}", "{'a':1,'A':2}")]
    [InlineData("{'path':'$.a'}", "{'A':2, 'a' : 1}")]
    [InlineData("{'path':'$.a'}", @"{'\u0061':1}")]
    [InlineData("{'path':'$.a'}", "{'a':1")]
    [InlineData("{'path':'$.a','default':'12'}", "{}")]
    [InlineData("{'path':'$.a.b','default':5}", "{'a':null}")]
    [InlineData("{'path':'$.a','as':'time'}", "{'a':'2020-01-02'}")]
    [InlineData("{'path':'$.a','as':'caseless'}", "{'a':'ς'}")]
    [InlineData("{'path':'$.a','as':'count'}", "{'a':{'$id':'1','b':2}}")]
    [InlineData("{'path':'$.a[0]'}", "{'a':{'$values':[7]}}")]
    [InlineData("{'path':'$.a[*]'}", "{'a':[1,'2',1]}")]
    [InlineData("{'path':'$.a[*]'}", "{'a':{'$values':[7]}}")]
    [InlineData("{'path':'$.a.b'}", "{'c':{'$id':'1','b':3},'a':{'$ref':'1'}}")]
    [InlineData("{'path':'$.a'},{'path':'$.b'},{'path':'$.c'}", "{'a':'1','b':'','c':'TRUE'}")]
    [InlineData("{'path':'$.a'},{'path':'$.b'}", "{'a':'12345678901234567890123456789012','b':'1'}")]
    public void So_it_does_where_dialects_differ(string fields, string value) =>
        Compare($"[{fields}]".Replace('\'', '"'), EntrySet.Lenient, before: "", value.Replace('\'', '"'));

    [Theory]
    [InlineData("{'path':'$.customer'},{'path':'$.total','default':0},{'path':'$.note'}")]
    [InlineData("{'path':'$.zip'},{'path':'$.placed','as':'time'}")]
    [InlineData("{'path':'$.lines[*].sku','as':'caseless'}")]
    public void A_usual_value_allocates_nothing(string fields)
    {
        var difference = new EntryDifference(Layout($"[{fields}]".Replace('\'', '"')));
        var value =
            """{"customer":"c-7","total":9.5,"zip":"10115","placed":"2026-01-02T03:04:05Z","lines":[{"sku":"A"}]}"""u8;
        difference.Add("key"u8, Json, value, EntrySet.Lenient, isPut: true);

        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var count = 0; count < 20; count++)
            difference.Add("key"u8, Json, value, EntrySet.Lenient, isPut: true);

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        Assert.True(difference.Entries.Count > 20);
    }

    [Fact]
    public void Pages_are_sorted_and_merged_by_all_their_bytes()
    {
        var random = new Random(Effort.FirstSeed);
        for (var count = 0; count < Effort.Of(60, 5_000); count++)
        {
            // Few letters and long common beginnings, so that entries differ only late, or in their length.
            var head = new byte[random.Next(20)];
            var entries = Enumerable
                .Range(0, random.Next(1, 200))
                .Select(byte[] (_) => [1, .. head, .. random.GetItems<byte>([0, 0, 0, 0, 255], random.Next(18))])
                .Distinct(ByteOrder.Instance)
                .ToList();
            var pages = entries.Chunk(random.Next(1, 80)).Select(PageOf).ToArray();

            var merge = new EntryMerge(pages);

            Assert.Equal(
                entries.Order(ByteOrder.Instance),
                entries.Select(_ => merge.Next()).Select(at => EntryPage.EntryAt(pages[at.Page], at.At).ToArray())
            );
        }

        static byte[] PageOf(byte[][] entries)
        {
            var buffer = new EntryBuffer();
            foreach (var entry in entries.Concat(entries[..1]))
                buffer.Add(entry, [], isPut: true);
            return buffer.TakePage();
        }
    }

    private static IndexLayout Layout(string fields) => new(new("i", [], [], fields));

    private static void Compare(string fields, EntrySet set, string before, string after)
    {
        var layout = Layout(fields);
        var difference = new EntryDifference(layout);
        difference.Add("k"u8, Json, Encoding.UTF8.GetBytes(before), set, isPut: false);
        difference.Add("k"u8, Json, Encoding.UTF8.GetBytes(after), set, isPut: true);

        var page = difference.Entries.TakePage();

        var found = new List<string>();
        for (var at = 0; at < page.Length; at += EntryPage.HeadBytes + EntryPage.EntryAt(page, at).Length)
            found.Add($"{Convert.ToHexString(EntryPage.EntryAt(page, at))} {EntryPage.IsPutAt(page, at)}");
        var (old, now) = (EntriesOf(before), EntriesOf(after));
        var wanted = old.Except(now)
            .Select(entry => $"{entry} {false}")
            .Concat(now.Except(old).Select(entry => $"{entry} {true}"))
            .Order(StringComparer.Ordinal);
        Assert.True(wanted.SequenceEqual(found), $"{fields}, {set}, from {before} to {after}");

        string[] EntriesOf(string value) =>
            Array.ConvertAll(layout.EntriesOf("k"u8, Json, Encoding.UTF8.GetBytes(value), set), Convert.ToHexString);
    }
}
