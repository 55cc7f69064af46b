using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Networks;

namespace GrainDb.Engine.Tests.Transactions.Nodes;

/// <summary>
/// The simulator's nodes, for tests that follow a script. Three have the ranges, each of which has one replica and so
/// keeps its leader. The fourth has none, so all its calls cross the network.
/// </summary>
internal sealed class TransactionCluster : IDisposable
{
    public static readonly LinkFaults BadLinks = new()
    {
        LateShare = 0.05,
        LongDelay = TimeSpan.FromSeconds(2),
        LossShare = 0.02,
        RepeatShare = 0.1,
    };

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly KeyspaceDescriptor Ordered = new() { Name = "ordered", ReplicationFactor = 1 };
    private static readonly PlacedKeyspace[] Keyspaces =
    [
        new(
            Ordered,
            [
                [],
                [(byte)'h'],
                [(byte)'p'],
            ],
            range => [(range + 1) % 3]
        ),
        new(
            Ordered with
            {
                Name = "hashed",
                Partitioning = KeyspacePartitioning.Hash,
                Partitions = 2,
            },
            [
                [],
                RoutingKey.PartitionStart(1, 2),
            ],
            range => [range + 1]
        ),
        new(
            Ordered with
            {
                Name = "strict",
                DefaultIsolation = IsolationLevel.Serializable,
            },
            [
                [],
            ],
            _ => [0]
        ),
    ];

    private readonly SimulatedCluster _nodes;
    private int _coordinators;

    /// <param name="seed">Decides everything.</param>
    /// <param name="hasSkew">Whether the clocks differ by up to the largest offset.</param>
    public TransactionCluster(int seed, bool hasSkew = false)
    {
        var profile = Profile.WithFixedRanges(nodes: 4) with
        {
            CatalogVoters = 1,
            CallTimeout = TimeSpan.FromSeconds(3),
            WallOffset = hasSkew ? Profile.MaxClockOffset / 2 : TimeSpan.Zero,
        };
        _nodes = new(new World(seed, Trace.None), profile);
        Array.ForEach(Keyspaces, keyspace => keyspace.CreateIn(_nodes));
        _nodes.RefreshViews();
        foreach (var range in Ranges)
            _nodes[range.Replicas[0].Node].GetRequest(range.Id);
        _nodes.BeginTroubles();
        Assert.True(_nodes.Until(() => Ranges.All(range => _nodes.Serving(range.Id) is not null), Timeout));
    }

    public World World => _nodes.World;

    public SimulatedNetwork Network => _nodes.Network;

    public bool HasIntents => States.Any(state => state.Prepared.Count > 0);

    /// <summary>Whether anything of a transaction is left that somebody has to see to.</summary>
    public bool IsUnfinished => HasIntents || States.Any(state => state.Unsettled.Count > 0);

    private IEnumerable<RangeDescriptor> Ranges => Keyspaces.SelectMany(each => MapOf(each.Keyspace.Name).Ranges);

    private IEnumerable<TransactionState> States => Ranges.Select(StateOf);

    /// <summary>The first coordinates on the node without ranges, and later ones on each node in turn.</summary>
    public CoordinatingNode NextNode() => CoordinatingNode.On(_nodes.Machines[(3 + _coordinators++) % 4].Program);

    /// <summary>Adds a keyspace with one range, on the first node.</summary>
    public void Create(string keyspace) =>
        new PlacedKeyspace(
            Ordered with
            {
                Name = keyspace,
            },
            [
                [],
            ],
            _ => [0]
        ).CreateIn(_nodes);

    /// <summary>Deletes a keyspace that <see cref="Create"/> has added.</summary>
    public void Delete(string keyspace)
    {
        _nodes.Insist("the deletion", node => node.Node.Control.Keyspaces.DeleteAsync(keyspace, null, default));
        _nodes.RefreshViews();
    }

    public KeyspaceMap MapOf(string keyspace) => _nodes.Catalog.FindKeyspace(keyspace)!;

    public RangeDescriptor RangeOf(string keyspace, string key) => MapOf(keyspace).Find(Route(keyspace, key));

    public NodeProcess LeaderOf(string keyspace, string key) => _nodes[RangeOf(keyspace, key).Replicas[0].Node];

    public TransactionState StateOf(RangeDescriptor range) =>
        _nodes.Find(range.Id, range.Replicas[0])!.Replica.Transactions;

    /// <summary>When a range decided to commit a transaction, alone or for others; null when none did.</summary>
    public Timestamp? CommitOf(TransactionId transaction) => States.Max(state => state.FindCommit(transaction));

    /// <summary>Runs something as a node, to its end.</summary>
    public T Run<T>(CoordinatingNode node, Func<Task<T>> work, TimeSpan? atMost = null) =>
        Run(node.Process, work, atMost ?? TimeSpan.FromSeconds(120));

    /// <summary>Lets the time pass that it takes until everything is decided and carried out.</summary>
    public bool Quiesce()
    {
        Network.Faults = LinkFaults.Good;
        return _nodes.Until(() => !IsUnfinished, TimeSpan.FromSeconds(100));
    }

    /// <summary>Writes at the key's leader, so that no other node hears of the timestamp.</summary>
    public void Put(string keyspace, string key, string value, TimeSpan? timeToLive = null)
    {
        var (node, put) = (
            LeaderOf(keyspace, key),
            ObservedTransaction.Put(key, value) with
            {
                TimeToLive = timeToLive,
            }
        );
        Assert.Null(
            Run(
                node.Process,
                () => node.Requests.Keys.WriteAsync(keyspace, put, default, Timeout, default).AsTask(),
                Timeout
            ).Failure
        );
    }

    public List<HeldVersion> Versions(string keyspace, string key) => _nodes.VersionsOf(keyspace, Route(keyspace, key));

    /// <summary>The newest value of a key; null when there is none.</summary>
    public string? Newest(string keyspace, string key) => Versions(keyspace, key).LastOrDefault()?.Value;

    /// <summary>The versions that a transaction made of the keys a to z.</summary>
    public IEnumerable<(string Key, HeldVersion Version)> VersionsOf(TransactionId transaction) =>
        from placed in Keyspaces
        from key in Enumerable.Range('a', 26).Select(char.ConvertFromUtf32)
        from version in Versions(placed.Keyspace.Name, key)
        where version.Writer == transaction
        select (key, version);

    public void Dispose()
    {
        _nodes.Dispose();
        Assert.True(World.Failures is [], string.Join('\n', World.Failures));
    }

    private byte[] Route(string keyspace, string key) =>
        MapOf(keyspace).RoutingKeyOf(Encoding.UTF8.GetBytes(key)).ToArray();

    private T Run<T>(SimulatedProcess process, Func<Task<T>> work, TimeSpan atMost)
    {
        var (isDone, result) = (false, default(T));
        process.Start(async () => (result, isDone) = (await work(), true));
        Assert.True(World.RunUntil(() => isDone, atMost), $"it did not end within {atMost}");
        return result!;
    }
}
