using System.Globalization;
using System.Net;
using System.Text.Json;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Clusters;

/// <summary>
/// Nodes as processes of their own, with a keyspace whose ranges begin at <c>r0/</c>, <c>r1/</c> and so on, so that a
/// key says which range it belongs to. Ends all processes and removes all files with it.
/// </summary>
internal sealed class FaultCluster : IAsyncDisposable
{
    public const string Keyspace = "faults";

    /// <summary>Few: every range costs each of its nodes something per write.</summary>
    public const int Ranges = 3;

    public const int ReplicationFactor = 3;

    private static readonly TimeSpan QuestionPatience = TimeSpan.FromSeconds(30);

    private readonly INodeNetwork _network;
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graindb-faults-");
    private readonly MembershipOptions _membership;
    private readonly List<ClusterNode> _gone = [];
    private readonly HttpClient _polling = new() { Timeout = QuestionPatience };
    private IReadOnlyList<ClusterNode> _nodes;

    private FaultCluster(int nodes, INodeNetwork network)
    {
        _network = network;
        _membership = new MembershipOptions(nodes, network, _directory.FullName);
        _nodes = [.. Enumerable.Range(1, nodes).Select(Place)];
    }

    /// <summary>Those that belong to the cluster.</summary>
    public IReadOnlyList<ClusterNode> Nodes => _nodes;

    /// <summary>For requests to the nodes that must not fail; what clients do has its own.</summary>
    public HttpClient Http { get; } = ClientPatience.Unhurried.NewHttpClient();

    /// <summary>Starts the nodes and creates the keyspace.</summary>
    /// <param name="nodes">How many.</param>
    /// <param name="network">Belongs to the cluster from here on.</param>
    /// <param name="prepare">Done to a node before its first start.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public static async Task<FaultCluster> StartAsync(
        int nodes,
        INodeNetwork network,
        Action<ClusterNode>? prepare,
        CancellationToken cancellationToken
    )
    {
        var cluster = await StartEmptyAsync(nodes, network, prepare, cancellationToken);
        try
        {
            if (cluster._membership.IsOwn)
                await cluster.GrownAsync(cancellationToken);
            await cluster.CreateKeyspaceAsync(cancellationToken);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Only starts the nodes.</summary>
    public static async Task<FaultCluster> StartEmptyAsync(
        int nodes,
        INodeNetwork network,
        Action<ClusterNode>? prepare,
        CancellationToken cancellationToken
    )
    {
        var cluster = new FaultCluster(nodes, network);
        try
        {
            foreach (var node in cluster.Nodes)
                prepare?.Invoke(node);
            await cluster._membership.InitAsync(cluster.Nodes[0], cancellationToken);
            foreach (var node in cluster.Nodes)
            {
                node.Start();
                if (node.Region is not null)
                    // Nine that start at once on a few cores would declare each other dead.
                    await node.ReadyAsync(cancellationToken);
            }

            await cluster.ReadyAsync(cancellationToken);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Another node, which is not started yet.</summary>
    public ClusterNode Add()
    {
        var node = Place(_nodes.Concat(_gone).Max(node => node.Number) + 1);
        _nodes = [.. _nodes, node];
        return node;
    }

    /// <summary>The node left the cluster for good, and its process has ended.</summary>
    public void Remove(ClusterNode node)
    {
        _nodes = Others(node);
        _gone.Add(node);
    }

    /// <summary>Asks for an operation, through another node than the one that it may be about.</summary>
    /// <returns>Its id.</returns>
    public async Task<string> BeginAsync(ClusterNode through, string path, CancellationToken cancellationToken)
    {
        using var answer = await Http.PostAsync(new Uri(through.Url + path), content: null, cancellationToken);
        return answer.StatusCode == HttpStatusCode.Accepted
            ? (await answer.Content.ReadFromJsonAsync<OperationSight>(JsonSerializerOptions.Web, cancellationToken))!.Id
            : throw new InvalidOperationException(
                $"{path}: {await answer.Content.ReadAsStringAsync(cancellationToken)}"
            );
    }

    /// <summary>Waits until the cluster shows such an operation.</summary>
    /// <returns>The operation; null when the time was up.</returns>
    public async Task<OperationSight?> FindOperationAsync(
        Func<OperationSight, bool> which,
        CancellationToken cancellationToken
    )
    {
        var waited = System.Diagnostics.Stopwatch.StartNew();
        while (waited.Elapsed < Hanging.Limit)
        {
            var operations = _nodes.FirstOrDefault(node => node.IsRunning) is { } through
                ? await AskAsync<OperationSightList>(through, "/v1/operations", cancellationToken)
                : null;
            if (operations?.Operations.FirstOrDefault(which) is { } found)
                return found;
            await Task.Delay(50, cancellationToken); // between two questions to other processes
        }

        return null;
    }

    public static IReadOnlyList<string> RangePrefixes { get; } = [.. Enumerable.Range(0, Ranges).Select(RangePrefix)];

    public static string RangePrefix(int range) => $"r{range}/";

    public Task ReadyAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(Nodes.Select(node => node.ReadyAsync(cancellationToken)));

    /// <summary>Waits for something. Fails if it takes too long, or if a node has ended.</summary>
    public async Task UntilAsync(string what, Func<Task<bool>> happened)
    {
        var waited = System.Diagnostics.Stopwatch.StartNew();
        while (!await happened())
        {
            RequireAllRunning();
            Xunit.Assert.True(waited.Elapsed < Hanging.Limit, $"not after {Hanging.Limit.TotalSeconds} s: {what}");
            await Task.Delay(200, Xunit.TestContext.Current.CancellationToken); // between two questions
        }
    }

    public IReadOnlyList<ClusterNode> Others(ClusterNode node) => [.. Nodes.Where(other => other != node)];

    /// <summary>The ranges of the keyspace as one node sees them; null when it does not answer.</summary>
    public Task<IReadOnlyList<RangeSight>?> LookAsync(ClusterNode through, CancellationToken cancellationToken) =>
        LookAsync(through, Keyspace, cancellationToken);

    /// <summary>The same of another keyspace.</summary>
    public async Task<IReadOnlyList<RangeSight>?> LookAsync(
        ClusterNode through,
        string keyspace,
        CancellationToken cancellationToken
    ) => (await AskAsync<RangeSightList>(through, $"/v1/ranges?keyspace={keyspace}", cancellationToken))?.Ranges;

    /// <summary>Waits until a node that runs shows every range of the keyspace with a leader.</summary>
    public async Task<IReadOnlyList<RangeSight>> LedRangesAsync(CancellationToken cancellationToken)
    {
        var waited = System.Diagnostics.Stopwatch.StartNew();
        while (waited.Elapsed < Hanging.Limit)
        {
            if (
                await LookAsync(Nodes.First(node => node.IsRunning), cancellationToken) is { } ranges
                && ranges.All(range => range.Leader is not null)
            )
                return ranges;
            await Task.Delay(50, cancellationToken); // between two questions to other processes
        }

        throw new TimeoutException("some range has no leader");
    }

    /// <summary>The node that leads most ranges.</summary>
    public async Task<ClusterNode> LeaderAsync(CancellationToken cancellationToken)
    {
        var name = (await LedRangesAsync(cancellationToken))
            .CountBy(range => range.Leader!)
            .MaxBy(pair => pair.Value)
            .Key;
        return Nodes.Single(node => node.Name == name);
    }

    /// <summary>
    /// Waits until every range has a leader and all its replicas take part and hold the whole log. All nodes are meant
    /// to run. Each range may show that at another look: under load it is chance whether no record is on its way in any
    /// of them.
    /// </summary>
    /// <returns>Null, or what was still missing when the time was up.</returns>
    public async Task<string?> WholeAsync(CancellationToken cancellationToken)
    {
        var waited = System.Diagnostics.Stopwatch.StartNew();
        var whole = new HashSet<long>();
        while (true)
        {
            RequireAllRunning();
            var ranges = await LookAsync(Nodes[0], cancellationToken);
            whole.UnionWith((ranges ?? []).Where(range => range.IsWhole(ReplicationFactor)).Select(range => range.Id));
            var missing = ranges is null
                ? "no answer"
                : string.Join("; ", ranges.Where(range => !whole.Contains(range.Id)).Select(range => range.ToString()));
            if (missing.Length == 0)
                return null;
            if (waited.Elapsed > Hanging.Limit)
                return missing;
            await Task.Delay(50, cancellationToken); // between two questions to other processes
        }
    }

    /// <summary>Waits until no range of any keyspace lacks a replica.</summary>
    /// <returns>Whether that was so in time.</returns>
    public async Task<bool> SeesHealthyAsync(CancellationToken cancellationToken)
    {
        var waited = System.Diagnostics.Stopwatch.StartNew();
        while (
            await AskAsync<RangeSightList>(Nodes[0], "/v1/ranges?unhealthy=true", cancellationToken)
                is not { Ranges.Count: 0 }
        )
        {
            if (waited.Elapsed > Hanging.Limit)
                return false;
            await Task.Delay(50, cancellationToken); // between two questions to other processes
        }

        return true;
    }

    /// <summary>Waits until some replica of a node is in a state.</summary>
    /// <returns>Whether it was seen in time.</returns>
    public async Task<bool> SeesAsync(ClusterNode node, string state, CancellationToken cancellationToken)
    {
        var waited = System.Diagnostics.Stopwatch.StartNew();
        do
        {
            if (
                await LookAsync(Others(node)[0], cancellationToken) is { } ranges
                && ranges.Any(range =>
                    range.Replicas.Any(replica => replica.Node == node.Name && replica.State == state)
                )
            )
                return true;
            await Task.Delay(50, cancellationToken); // between two questions to other processes
        } while (waited.Elapsed < Hanging.Limit);
        return false;
    }

    /// <summary>A counter of a node's process, over all its labels; zero when it never counted.</summary>
    public async Task<double> CounterAsync(ClusterNode node, string name, CancellationToken cancellationToken)
    {
        var metrics = await Http.GetStringAsync(new Uri($"{node.Url}/metrics"), cancellationToken);
        return metrics
            .Split('\n')
            .Where(line =>
                line.StartsWith(name, StringComparison.Ordinal)
                && line.Length > name.Length
                && line[name.Length] is '{' or ' '
            )
            .Sum(line =>
                double.Parse(
                    line[(line.IndexOf('}', StringComparison.Ordinal) + 1)..]
                        .Split(' ', StringSplitOptions.RemoveEmptyEntries)[^1],
                    CultureInfo.InvariantCulture
                )
            );
    }

    /// <summary>Waits until the others hold a node for dead.</summary>
    /// <returns>Whether they did in time.</returns>
    public async Task<bool> SeesDeadAsync(ClusterNode node, CancellationToken cancellationToken)
    {
        var waited = System.Diagnostics.Stopwatch.StartNew();
        do
        {
            if (
                await AskAsync<NodeSightList>(Others(node)[0], "/v1/nodes", cancellationToken) is { Nodes: var nodes }
                && nodes.Any(sight => sight.Name == node.Name && !sight.Live)
            )
                return true;
            await Task.Delay(50, cancellationToken); // between two questions to other processes
        } while (waited.Elapsed < Hanging.Limit);
        return false;
    }

    /// <summary>No node ends by itself, not even one that was declared dead.</summary>
    public void RequireAllRunning()
    {
        if (Nodes.FirstOrDefault(node => !node.IsRunning) is { } ended)
            throw new InvalidOperationException($"{ended.Name} ended by itself");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes.Concat(_gone))
            await node.DisposeAsync();
        await _network.DisposeAsync();
        Http.Dispose();
        _polling.Dispose();
        _directory.Delete(recursive: true);
    }

    /// <summary>
    /// A database from <c>init</c> begins on one node. Waits until all its ranges have their replicas, and no move is
    /// left.
    /// </summary>
    public async Task GrownAsync(CancellationToken cancellationToken)
    {
        var waited = System.Diagnostics.Stopwatch.StartNew();
        while (
            (await AskAsync<AllRangesSight>(Nodes[0], "/v1/ranges", cancellationToken))?.Have(ReplicationFactor) != true
            || (await AskAsync<OperationSightList>(Nodes[0], "/v1/operations", cancellationToken))?.Operations.All(
                operation => operation.State != "running"
            ) != true
        )
        {
            if (waited.Elapsed > Hanging.Limit)
                throw new TimeoutException($"the ranges do not get {ReplicationFactor} replicas: {Nodes[0].Log}");
            await Task.Delay(200, cancellationToken); // between two questions to other processes
        }
    }

    private ClusterNode Place(int number) =>
        new(number, _network, _directory.FullName, _directory.Name, _membership.Of(number));

    private async Task<T?> AskAsync<T>(ClusterNode through, string path, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await _polling.GetFromJsonAsync<T>(
                new Uri(through.Url + path),
                JsonSerializerOptions.Web,
                cancellationToken
            );
        }
        catch (Exception exception) when (exception is JsonException || NoAnswer.Is(exception, cancellationToken))
        {
            return null;
        }
    }

    private async Task CreateKeyspaceAsync(CancellationToken cancellationToken)
    {
        var body = new
        {
            partitions = Ranges,
            replicationFactor = ReplicationFactor,
            splitKeys = Enumerable.Range(1, Ranges - 1).Select(RangePrefix),
        };
        using var answer = await Http.PutAsJsonAsync(
            new Uri($"{Nodes[0].Url}/v1/keyspaces/{Keyspace}"),
            body,
            cancellationToken
        );
        if (answer.StatusCode != HttpStatusCode.Created)
            throw new InvalidOperationException(
                $"the keyspace was not created: {await answer.Content.ReadAsStringAsync(cancellationToken)}"
            );
    }
}
