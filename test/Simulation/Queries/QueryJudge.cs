using System.Text;
using System.Text.Json;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Queries;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Queries;

/// <summary>
/// Compares each answer with <see cref="QueryModel"/> over the versions that the database has in the end.
/// </summary>
internal sealed class QueryJudge(SimulatedCluster cluster, QueriedKeys keys)
{
    private List<HeldVersion>[] _versions = [];

    public void Judge()
    {
        var pairs = cluster.Catalog.Indexes.Values.Select(index => (Index: index, Pair: CatchUp(index))).ToList();
        Scan(QueriedKeys.Keyspace, Timestamp.Zero);
        var map = cluster.Catalog.FindActive(QueriedKeys.Keyspace)!;
        cluster.Expect(
            cluster.Until(
                () => map.Ranges.All(range => cluster.Serving(range.Id) is not null),
                SimulatedCluster.EndsWithin
            ),
            "a range has no leader"
        );
        if (cluster.HasFailed)
            return;
        _versions = Array.ConvertAll(QueriedKeys.Keys, key =>
            cluster.VersionsOf(QueriedKeys.Keyspace, map.RoutingKeyOf(key).ToArray())
        );
        keys.Answers.ForEach(Judge);
        keys.Deletions.ForEach(new DeletionJudge(cluster, _versions).Judge);

        // Queries hide an entry too many, so only this finds it.
        foreach (var (index, pair) in pairs)
        {
            var wanted = RowsAt(pair.Done, index.Definition.Prefix, index.Definition.Suffix)
                .SelectMany(row => index.Layout.EntriesOf(row, EntrySet.Lenient));
            var stored = Scan(index.Entries, pair.EntriesAt).Skip(1).Select(item => Convert.ToHexString(item.Key.Span));
            cluster.Expect(
                stored.ToHashSet().SetEquals(wanted.Select(Convert.ToHexString)),
                $"{index.Definition.Name} has other entries than its keys give at {pair.Done}"
            );
        }
    }

    private static string Show(ScanItem row) =>
        $"{Encoding.ASCII.GetString(row.Key.Span[..3])}@{row.Version}:{Encoding.UTF8.GetString(row.Value.Span)}";

    private static JsonElement DocumentOf(ScanItem row) =>
        QueryModel.Parse(row.ContentType, row.Value.Span, isLenient: true)!.Value;

    private void Judge(AnsweredQuery answer)
    {
        var (query, acknowledged, pages) = answer;
        var isLenient = pages[0].LenientMarks is not null;
        query = ParsedQuery.Of(query, isLenient).Request;
        var at = pages[0].Page.ReadTimestamp;
        var name = $"a query by {pages[0].Index ?? "a scan"} at {at}";
        cluster.Expect(
            pages.TrueForAll(page => page.Page.ReadTimestamp == at && page.Page.Items.Count <= query.Limit),
            $"{name} has a page of another snapshot, or above its limit"
        );
        cluster.Expect(
            query.Consistency.Level == ReadLevel.Eventual
                || QueriedKeys
                    .Keys.Zip(acknowledged)
                    .All(each => each.Second <= at || !each.First.StartsWith(query.Prefix)),
            $"{name} misses an acknowledged write, at the level {query.Consistency.Level}"
        );

        var rows = Evaluate(query, at, isLenient);
        if (query.GroupBy is not null)
            JudgeGroups(answer with { Query = query }, rows, name);
        if (query.OrderBy is not null && pages[0].Index is not null)
        {
            var listed = pages
                .SelectMany(page => page.Page.Items)
                .Select(row => row.Key)
                .ToHashSet(KeyComparer.Instance);
            var order = JsonElement.Parse(query.OrderBy);
            rows.RemoveAll(row => !listed.Contains(row.Key) && QueryModel.IsUnreadable(order, DocumentOf(row)));
        }

        var wanted = rows.ConvertAll(row => Show(query.KeysOnly ? row with { Value = default } : row));
        var found = pages.SelectMany(page => page.Page.Items).Select(Show).ToList();
        if (query.OrderBy is null)
            found.Sort(StringComparer.Ordinal);
        if (
            pages.Sum(page => page.Page.Figures.Matched) != wanted.Count
            || !found.SequenceEqual(query.CountOnly ? [] : wanted)
        )
            cluster.Expect(
                holds: false,
                $"{name} has other entries than the model: "
                    + Encoding.UTF8.GetString([.. query.Where!, .. query.OrderBy ?? []])
                    + $" gives [{string.Join(' ', found)}], not [{string.Join(' ', wanted)}]"
            );
    }

    private List<ScanItem> Evaluate(QueryRequest query, Timestamp at, bool isLenient)
    {
        var where = JsonElement.Parse(query.Where);
        var rows = RowsAt(at, query.Prefix, query.Suffix)
            .Where(row =>
                QueryModel.Parse(row.ContentType, row.Value.Span, isLenient) is { } json
                && QueryModel.Holds(where, json)
            );
        if (query.OrderBy is null)
            return [.. rows];
        return [.. QueryModel.Sort(JsonElement.Parse(query.OrderBy), rows, DocumentOf, isLenient)];
    }

    private void JudgeGroups(AnsweredQuery answer, List<ScanItem> rows, string name)
    {
        var groups = answer.Pages.SelectMany(page => page.Groups).ToLookup(group => group.Value, group => group.Totals);
        var documents = rows.ConvertAll(DocumentOf);
        cluster.Expect(
            groups.Sum(parts => parts.Sum(part => part.Count)) == rows.Count
                && groups.All(parts =>
                    QueryModel.TotalsOf(answer.Query, parts.Key, documents)
                    == new Totals(
                        parts.Sum(part => part.Count),
                        parts.Sum(part => part.Sum),
                        parts.Sum(part => part.Skipped)
                    )
                ),
            $"{name} has other entries in its groups than the model"
        );
    }

    private IEnumerable<ScanItem> RowsAt(Timestamp at, byte[] prefix, byte[] suffix)
    {
        foreach (var (key, versions) in QueriedKeys.Keys.Zip(_versions))
        {
            if (
                key.StartsWith(prefix)
                && key.EndsWith(suffix)
                && versions.FindLast(each => each.Commit <= at) is { } last
                && last.Stored.IsLiveAt(at)
            )
            {
                var (type, value) = StoredValue.Read(last.Stored.Value);
                yield return new(key, last.Commit, type, value);
            }
        }
    }

    private IndexProgress CatchUp(CatalogIndex index)
    {
        var pair = new IndexProgress();
        cluster.Insist($"catching up {index.Definition.Name}", async node =>
        {
            var now = node.Timestamps.Now();
            pair = await node.Node.Queries.Context.AskAsync(
                index,
                now,
                cluster.Profile.CallTimeout,
                CancellationToken.None
            );
            if (!pair.Shows(now) || !pair.IsLenient || pair.HasStaleEntries)
                throw new GrainDbException(index.NotReady($"{pair}"));
        });
        return pair;
    }

    private IReadOnlyList<ScanItem> Scan(string keyspace, Timestamp at)
    {
        IReadOnlyList<ScanItem> rows = [];
        cluster.Insist($"a scan of {keyspace}", async node =>
            rows = (await node.ScanAllAsync(keyspace, cluster.Profile.CallTimeout, at)).Items
        );
        return rows;
    }
}
