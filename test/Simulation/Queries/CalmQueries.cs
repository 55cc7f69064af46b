using System.Text;
using System.Text.Json;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Requests;

namespace GrainDb.Simulation.Queries;

/// <summary>
/// One client on a cluster without faults. It knows each value at each moment, and so can ask far more queries than
/// <see cref="QueryRun"/>. JSON has single quotes here.
/// </summary>
internal sealed class CalmQueries : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly SortedDictionary<string, JsonElement> _values = new(StringComparer.Ordinal);

    /// <param name="seed">Of the cluster.</param>
    /// <param name="maxSortedMatches">The limit of an order without an index.</param>
    /// <param name="partitions">The keys lie in so many ranges; zero sorts them in one.</param>
    /// <param name="change">Changes the cluster's profile.</param>
    /// <param name="replicas">Of each range of the keys and of their indexes.</param>
    public CalmQueries(
        int seed,
        int maxSortedMatches = QueryLimits.MaxSortedMatches,
        int partitions = 2,
        Func<Profile, Profile>? change = null,
        int replicas = 1
    )
    {
        var profile = Profile.WithUsualTimes(3) with { IndexBatch = 100, MaxSortedMatches = maxSortedMatches };
        Cluster = new(new(seed, Trace.None), change?.Invoke(profile) ?? profile);
        Cluster.Create(
            RequestHistory.Keyspace with
            {
                ReplicationFactor = replicas,
                Retention = Retention,
                Partitioning = partitions == 0 ? KeyspacePartitioning.Range : KeyspacePartitioning.Hash,
                Partitions = partitions == 0 ? RequestHistory.Keyspace.Partitions : partitions,
                SplitKeys = [],
            }
        );
    }

    public static TimeSpan Retention => TimeSpan.FromMinutes(1);

    public SimulatedCluster Cluster { get; }

    public static QueryRequest Query(string where, string? order, int limit) =>
        new(QueriedKeys.Keyspace)
        {
            Where = Bytes(where),
            OrderBy = order is null ? null : Bytes($"[{order}]"),
            Limit = limit,
        };

    public static IEnumerable<string> KeysOf(QueryResult page) =>
        page.Page.Items.Select(row => Encoding.UTF8.GetString(row.Key.Span));

    /// <summary>Writes in one transaction. Null deletes a key.</summary>
    public void Write(params IEnumerable<(string Key, string? Json)> rows)
    {
        var writes = new List<TransactWrite>();
        foreach (var (key, json) in rows)
        {
            if (json is null)
                _values.Remove(key);
            else
                _values[key] = JsonElement.Parse(Bytes(json));
            var write = json is null
                ? new KeyWrite(Bytes(key), WriteKind.Delete, default, "", WriteCondition.None, TimeToLive: null)
                : new(Bytes(key), WriteKind.Put, Bytes(json), QueriedKeys.Json, WriteCondition.None, TimeToLive: null);
            writes.Add(new(QueriedKeys.Keyspace, write, Increment: null));
        }

        Cluster.Insist("a write", async node =>
            (
                await node.Requests.SystemTransactions.TransactAsync(
                    new() { Writes = writes },
                    Timeout,
                    CancellationToken.None
                )
            ).OrThrow()
        );
    }

    public void CreateIndex(string fields, string name = "index")
    {
        BeginIndex(fields, name);
        Cluster.AwaitJobs();
    }

    /// <summary>Defines an index, and does not wait for its build.</summary>
    public void BeginIndex(string fields, string name = "index")
    {
        var index = new IndexDefinition(name, [], [], $"[{fields}]".Replace('\'', '"'));
        Cluster.Insist("a new index", node =>
            node.Node.Queries.Indexes.CreateAsync(
                QueriedKeys.Keyspace,
                index,
                notAfter: default,
                CancellationToken.None
            )
        );
    }

    /// <summary>The keys that the model finds in the present.</summary>
    public List<string> Expect(QueryRequest query)
    {
        var matches = _values.Keys.Where(key => QueryModel.Holds(JsonElement.Parse(query.Where), _values[key]));
        return
        [
            .. query.OrderBy is null
                ? matches
                : QueryModel.Sort(JsonElement.Parse(query.OrderBy), matches, key => _values[key]),
        ];
    }

    /// <summary>Reads one page, by default at any node.</summary>
    /// <exception cref="GrainDbException">The node refuses it.</exception>
    public QueryResult Ask(QueryRequest query, TimeSpan? timeout = null, NodeProcess? at = null)
    {
        var (page, refusal) = (default(QueryResult), default(GrainDbException));
        Cluster.Begin(at ?? Cluster.Any(Cluster.Running), async node =>
        {
            try
            {
                page = await node.Node.Queries.Store.QueryAsync(query, timeout ?? Timeout, CancellationToken.None);
            }
            catch (GrainDbException exception)
            {
                refusal = exception;
            }
        });
        Cluster.World.RunUntil(() => page is not null || refusal is not null, SimulatedCluster.EndsWithin);
        return page
            ?? throw (Exception?)refusal
                ?? new InvalidOperationException($"no answer: {Cluster.World.Failures.FirstOrDefault()}");
    }

    /// <summary>This page and all behind it.</summary>
    public List<QueryResult> AskAll(QueryRequest query)
    {
        List<QueryResult> pages = [Ask(query)];
        while (pages[^1].Next is { } next)
            pages.Add(Ask(query with { From = next }));
        return pages;
    }

    public void Dispose() => Cluster.Dispose();

    private static byte[] Bytes(string json) => QueriedKeys.Bytes(json.Replace('\'', '"'));
}
