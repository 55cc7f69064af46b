using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Queries;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Queries;
using GrainDb.Simulation.Queries;

namespace GrainDb.Engine.Tests.Filters;

/// <summary>Conditions, entries and plans against the model, without a cluster and so with far more cases.</summary>
public sealed class FilterTests
{
    private static IEnumerable<Random> Seeds =>
        Enumerable.Range(Effort.FirstSeed, Effort.Of(40, 1500)).Select(seed => new Random(seed));

    [Fact, OnlyInCi]
    public void A_filter_and_each_plan_find_what_the_model_finds_and_in_its_order()
    {
        var byPlan = 0;
        foreach (
            var keys in Seeds.Select(
                (random, place) => new QueriedKeys(random, drawsUnset: place % 2 == 1) { DrawsRanks = place % 3 > 0 }
            )
        )
        {
            var documents = Enumerable
                .Range(10, 30)
                .ToDictionary(number => $"h{number}/s", _ => Bytes(keys.Draw.Document()));
            for (var count = 0; count < 20; count++)
            {
                var query = ParsedQuery.Of(keys.DrawQuery());
                var where = JsonElement.Parse(query.Request.Where);
                var wanted = documents
                    .Keys.Where(key => QueryModel.Parse(documents[key]) is { } json && QueryModel.Holds(where, json))
                    .ToList();
                Assert.Equal(
                    wanted,
                    documents.Keys.Where(key => query.Where.Matches(QueriedKeys.Json, documents[key]))
                );
                if (query.Where.Constant is { } constant)
                    Assert.All(documents.Values.Select(each => QueryModel.Parse(each)).OfType<JsonElement>(), json =>
                        Assert.Equal(constant, QueryModel.Holds(where, json))
                    );

                foreach (
                    var plan in IndexPlan.AllFor(
                        query,
                        keys.Indexes.Select(each => new CatalogIndex(new() { Name = "k" }, each))
                    )
                )
                {
                    var found = plan.Sources.SelectMany(sources =>
                        wanted
                            .Select(key =>
                                (
                                    Key: key,
                                    Position: plan.PositionOf(
                                        new(Bytes(key), default, QueriedKeys.Json, documents[key])
                                    )
                                )
                            )
                            .Where(row =>
                                plan.Index.Layout.EntriesOf(Bytes(row.Key), documents[row.Key], plan.NeedsWideIndex)
                                    .Any(entry => sources.Exists(source => Gives(source, entry, row.Position)))
                            )
                            .OrderBy(row => row.Position, ByteOrder.Instance)
                            .Select(row => row.Key)
                    );

                    // For two directions, IndexPage still has to turn the groups round. OrderTests checks that order.
                    if (plan is { IsOrdered: true, Order: not { IsMixed: true } })
                        Assert.Equal(
                            QueryModel.Sort(JsonElement.Parse(query.Request.OrderBy), wanted, key =>
                                JsonElement.Parse(documents[key])
                            ),
                            query.Order[0].IsDescending ? found.Reverse() : found
                        );
                    else
                        Assert.Equal(wanted, found.Order(StringComparer.Ordinal));
                    byPlan += wanted.Count;
                }
            }
        }

        Assert.True(byPlan > 1000, $"plans have found only {byPlan} rows");
    }

    [Theory]
    [InlineData("""{"path":"$.a","ranks":["low"]}""", "must be an object")]
    [InlineData("""{"path":"$.a","ranks":{"low":"0"}}""", "must have a number")]
    [InlineData("""{"path":"$.a","ranks":{"a":0,"\u0061":1}}""", "has a name twice")]
    [InlineData("""{"path":"$.a","as":"time","ranks":{}}""", "cannot be combined with as")]
    public void Wrong_ranks_are_refused_with_their_place(string order, string problem) =>
        Assert.StartsWith(
            $"$.orderBy.ranks {problem}",
            Assert.Throws<GrainDbException>(() => new QueryParser().ReadOrder(Bytes(order))).Detail,
            StringComparison.Ordinal
        );

    [Fact]
    public void Damaged_values_fail_no_query_and_match_only_if_they_are_json()
    {
        foreach (var random in Seeds)
        {
            var draw = new RandomQueries(random);
            var inner = draw.Condition(depth: 2)
                .Replace("\"ignoreCase", "\"refs\":true,\"ignoreCase", StringComparison.Ordinal);
            var always = new QueryParser().ReadCondition(Bytes($$"""{"or":[{{inner}},{"not":{{inner}}}]}"""));
            for (var count = 0; count < 50; count++)
            {
                byte[] value =
                [
                    .. Bytes(draw.Any(draw.Document(), """{"$id":"1","a":{"$ref":"1"},"b":[{"$ref":"1"}]}"""))
                        .Select(each =>
                            random.Next(20) > 0 ? each : draw.Any([.. "\"\\{}[],:.e-u0 "u8, byte.MaxValue])
                        ),
                ];
                Assert.Equal(
                    Utf8.IsValid(value) && QueryModel.Parse(value) is not null,
                    always.Matches(QueriedKeys.Json, value)
                );
            }
        }
    }

    [Theory]
    [InlineData("{'path':'a','eq':1}", "$.where.path must begin with $")]
    [InlineData("{'path':'$..a','eq':1}", "$.where.path needs .name, [number] or [*] at character 2")]
    [InlineData("{'path':'$[-1]','eq':1}", "$.where.path needs")]
    [InlineData("{'path':'$[*][*]','eq':1}", "$.where.path can have only one")]
    [InlineData("{'path':'$.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a','eq':1}", "$.where.path has more than 16")]
    [InlineData("{'path':'$.tags.*','eq':1}", "$.where.path has a wildcard")]
    [InlineData("{'path':'$.tags.length()','gt':1}", "$.where.path has a wildcard, function")]
    [InlineData("{'path':'$.\\'a b\\'','eq':1}", "$.where.path has a wildcard, function, quote")]
    [InlineData("{'path':'$[\\'a\\\\','eq':1}", "$.where.path needs")]
    [InlineData("{'path':'$[\\'\\\\ud800\\']','eq':1}", "$.where.path needs")]
    [InlineData("{'path':'$','as':'count','eq':'1'}", "$.where.eq must be a number")]
    [InlineData("{'path':'$','any':{'path':'$','contains':1}}", "$.where.any.contains must be a string")]
    [InlineData("{'path':'$','any':{'and':[]},'eq':1}", "$.where has the unknown member 'eq'")]
    [InlineData("{'path':'$.a','read':{'defaults':[1,2]},'eq':1}", "$.where.read.defaults has 2")]
    [InlineData("{'path':'$.a','read':{'unset':[[{}]]},'eq':1}", "$.where.read.unset[0][0] must be")]
    [InlineData("{'path':'$'}", "$.where needs one of eq")]
    [InlineData("{'eq':1}", "$.where needs a path")]
    [InlineData("{'or':[{'path':'$','eq':1},{'path':'$','like':1}]}", "$.where.or[1] has the unknown member 'like'")]
    [InlineData("{'\\ud800':1}", "$.where has the unknown member")]
    [InlineData("{'and':[],'path':'$'}", "$.where has 'and', so")]
    [InlineData("{'not':{'path':'$','in':[1,[]]}}", "$.where.not.in[1] must be a string, a number")]
    [InlineData("{'path':'$','lt':true}", "$.where.lt must be a number")]
    [InlineData("{'path':'$','as':'time','lt':'2030-01'}", "$.where.lt must be a time")]
    [InlineData("{'path':'$','as':'time','startsWith':'2'}", "$.where.startsWith cannot")]
    public void A_wrong_condition_names_its_place(string json, string refusal) =>
        Assert.StartsWith(refusal, RefusalOf(json), StringComparison.Ordinal);

    [Theory]
    [InlineData("{'not':@}", "{'path':'$','eq':1}", "@", QueryLimits.MaxLevels)]
    [InlineData("@,{'path':'$','eq':1}", "{'or':[]}", "{'and':[{'or':[@]},{'or':[]}]}", QueryLimits.MaxConditions - 2)]
    [InlineData("@1", "1", "{'path':'$','eq':1,'default':@}", QueryLimits.MaxDefaultBytes - 1)]
    [InlineData("@,1", "1", "{'path':'$','in':[@]}", QueryLimits.MaxListValues - 1)]
    public void One_more_than_a_limit_is_refused(string step, string first, string around, int most)
    {
        Assert.Null(RefusalOf(Grow(most)));
        Assert.Contains("limit", RefusalOf(Grow(most + 1)), StringComparison.Ordinal);

        string Grow(int count) =>
            Enumerable
                .Repeat(step, count)
                .Append(around)
                .Aggregate(first, (inner, outer) => outer.Replace("@", inner, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("'path':'$.a','endsWith':'y'", 1)]
    [InlineData("'path':'$.b','endsWith':'y'", 2)]
    [InlineData("'path':'$.a','default':'y','endsWith':'y'", 2)]
    [InlineData("'path':'$.a','as':'caseless','endsWith':'y'", 2)]
    [InlineData("'path':'$.a','endsWith':'y','contains':'z'", 2)]
    [InlineData("'path':'$.a','startsWith':'y'", 2)]
    [InlineData("'path':'$.a','contains':'@'", 2)]
    public void An_or_of_short_searches_in_one_field_counts_as_one_condition(string second, int counted)
    {
        second = second.Replace("@", new('y', QueryLimits.MaxSearchedBytes), StringComparison.Ordinal);
        var either = $"{{'or':[{{'path':'$.a','contains':'x'}},{{{second}}}]}}".Replace('\'', '"');
        var condition = new QueryParser().ReadCondition(Bytes(either));

        Assert.Null(RefusalOf(Beside(QueryLimits.MaxConditions - counted)));
        Assert.Contains("limit", RefusalOf(Beside(QueryLimits.MaxConditions - counted + 1)), StringComparison.Ordinal);
        Assert.All(["{}", """{"a":"axa"}""", """{"a":"zy"}""", """{"a":"yY"}""", """{"a":1,"b":"y"}"""], json =>
            Assert.Equal(
                QueryModel.Holds(JsonElement.Parse(either), JsonElement.Parse(json)),
                condition.Holds(Bytes(json))
            )
        );

        string Beside(int others) => $"{{'and':[{string.Concat(Enumerable.Repeat("{'or':[]},", others))}{either}]}}";
    }

    /// <summary>Stored entries have these bytes.</summary>
    [Theory]
    [InlineData("null", false, "01")]
    [InlineData("-0", false, "0401")]
    [InlineData("12.50", false, "04028231323500")]
    [InlineData("-0.05", false, "040080CAFF")]
    [InlineData("1e200", false, "0402FF00000000000000C93100")]
    [InlineData("\"a\\u0000\"", false, "06620100")]
    [InlineData("[1]", false, "07")]
    [InlineData("\"1970-01-01t00:59:60.00000009+00:59\"", true, "050A5FF37BE4168600")]
    public void Sort_keys_keep_their_format(string json, bool isTime, string hex) =>
        Assert.Equal(
            hex,
            Convert.ToHexString(
                SortKey.Of(Bytes(json), isTime ? Reading.Time : Reading.Value, QueryLimits.EntryFieldLength)
            )
        );

    private static bool Gives(EntrySource source, byte[] entry, byte[] position) =>
        !source.Entries.Within(new(entry, [.. entry, 0])).IsEmpty && source.PositionOf(entry).SequenceEqual(position);

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string? RefusalOf(string json) =>
        ((GrainDbException?)Record.Exception(() => new QueryParser().ReadCondition(Bytes(json.Replace('\'', '"')))))
            ?.Failure
            .Detail;
}
