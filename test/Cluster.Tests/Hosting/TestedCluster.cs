using System.Text;
using GrainDb.Cluster.Tests.Faults;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>
/// What our own tests do with a cluster besides what its users can: they name nodes by number, and reach into them.
/// </summary>
internal static class TestedCluster
{
    /// <summary>A value that goes to the files of its range at once, and not to the journal.</summary>
    public static readonly string LargeValue = new('v', JournalSizes.Default.BatchBytes);

    extension(GrainDbCluster)
    {
        /// <summary>
        /// The time that a request is given. Twice what the API gives by default; not more, since some tests have
        /// requests that nobody can answer.
        /// </summary>
        public static TimeSpan Timeout => TimeSpan.FromSeconds(20);

        /// <summary>A cluster as users start it, in which a stall of this process starts no election.</summary>
        public static Task<GrainDbCluster> StartStallFreeAsync(GrainDbClusterOptions options) =>
            GrainDbCluster.StartStallFreeAsync(ClusterPlan.For(options));

        public static Task<GrainDbCluster> StartStallFreeAsync(ClusterPlan plan) =>
            GrainDbCluster.StartAsync(
                plan with
                {
                    Syncs = false,
                    ConfigureNode = (name, silo) =>
                    {
                        StallFreeTime.AddTo(silo.Services);
                        SharedTypeNames.AddTo(silo.Services);
                        plan.ConfigureNode(name, silo);
                    },
                }
            );

        public static Task<GrainDbCluster> StartAsync(
            TestDirectory directory,
            double[] weights,
            StorageOptions storage
        ) => GrainDbCluster.StartAsync(directory, weights, storage, new Network(), buriesFast: false);

        public static Task<GrainDbCluster> StartAsync(
            TestDirectory directory,
            double[] weights,
            StorageOptions storage,
            Network network,
            bool buriesFast
        ) => GrainDbCluster.StartAsync(directory, weights, storage, network, buriesFast, static (_, _) => { });

        /// <param name="directory">The nodes' data.</param>
        /// <param name="weights">One node each.</param>
        /// <param name="storage">Of all nodes.</param>
        /// <param name="network">Between them.</param>
        /// <param name="buriesFast">A silo that was killed or is cut off is declared dead within a few seconds.</param>
        /// <param name="configure">Adds what a test brings to the services of each node.</param>
        public static Task<GrainDbCluster> StartAsync(
            TestDirectory directory,
            double[] weights,
            StorageOptions storage,
            Network network,
            bool buriesFast,
            Action<string, IServiceCollection> configure
        ) =>
            GrainDbCluster.StartStallFreeAsync(
                new ClusterPlan
                {
                    Nodes = [.. weights.Select((weight, index) => ($"Silo_{index}", weight))],
                    DataDirectory = directory.Path,
                    Storage = storage,
                    Network = network,
                    ServesHttp = false,
                    Patience = Hanging.Limit,
                    ConfigureNode = (name, silo) =>
                    {
                        silo.Services.Tap(taps => taps with { Coordination = GatedDecisions.Insert });
                        silo.Services.AddSingleton(services =>
                            (GatedDecisions)services.GetRequiredService<CoordinatorContext>().Ranges
                        );
                        if (buriesFast)
                            silo.Configure<ClusterMembershipOptions>(BuryFast);

                        // The first placement of a cluster would come in the middle of a test. A test that wants the
                        // balancer sets the time, and waits for it.
                        silo.Services.Node.BalanceAfter = TimeSpan.MaxValue;
                        configure(name, silo.Services);
                    },
                }
            );
    }

    extension(IServiceCollection services)
    {
        /// <summary>The settings of a node that is about to start.</summary>
        public NodeOptions Node =>
            (NodeOptions)services.Last(service => service.ServiceType == typeof(NodeOptions)).ImplementationInstance!;
    }

    extension(GrainDbCluster cluster)
    {
        /// <summary>The silos that run, by their nodes' names.</summary>
        public IReadOnlyDictionary<string, SiloAddress> Silos =>
            cluster.Nodes.Where(node => node.IsRunning).ToDictionary(node => node.Name, node => node.Silo.SiloAddress);

        public IKeyValueStore Keys(int node) => cluster.Service<IKeyValueStore>(node);

        public IKeyspaceCatalog Keyspaces(int node) => cluster.Service<IKeyspaceCatalog>(node);

        public ITransactionStore Transactions(int node) => cluster.Service<ITransactionStore>(node);

        public ISagaStore Sagas(int node) => cluster.Service<ISagaStore>(node);

        public IClusterView View(int node) => cluster.Service<IClusterView>(node);

        /// <summary>Of a killed node too.</summary>
        public T Service<T>(int node)
            where T : notnull => cluster.Nodes[node].Silo.ServiceProvider.GetRequiredService<T>();

        /// <summary>Whether a node logged an event of this id whose text has these words.</summary>
        public bool HasLogged(int node, int id, params string[] words) =>
            cluster
                .Nodes[node]
                .Events.Events.Any(entry =>
                    entry.Id == id
                    && Array.TrueForAll(words, word => entry.Message.Contains(word, StringComparison.Ordinal))
                );

        /// <summary>
        /// Waits until the balancer has placed all ranges for the nodes that there are, and the ranges have arrived.
        /// </summary>
        public Task UntilBalancedAsync() =>
            cluster.UntilAsync(async () =>
                await cluster.Service<MetaRequests>(0).RefreshAsync(TestContext.Current.CancellationToken)
                    is { Balancer.SplitKeyspaces: null, Moves: [] } snapshot
                && snapshot.Balancer.Basis == PlacementPlanner.BasisOf(snapshot.Nodes, snapshot.Lost)
            );

        /// <summary>Stops a node as an operator would.</summary>
        public Task StopAsync(int node) => cluster.StopAsync(cluster.Nodes[node]);

        /// <summary>Kills a node without telling the others: they have to notice.</summary>
        public void Crash(int node) => cluster.Kill(cluster.Nodes[node]);

        /// <summary>Sets what the disk of a node reports as free; null for the truth.</summary>
        public void SetFreeBytes(int node, long? bytes) =>
            GrainDbCluster.FilesOf(cluster.Nodes[node]).ReportedFreeBytes = bytes;

        /// <summary>The disk of a node takes nothing for a while.</summary>
        public void FailWrites(int node, bool fail) =>
            GrainDbCluster.FilesOf(cluster.Nodes[node]).Disturbance = !fail
                ? null
                : static (path, _) =>
                {
                    if (path.Contains("/ranges/", StringComparison.Ordinal) || IsJournal(path))
                        throw new WalIOException("write", path, errno: 5, "the volume is away");
                };

        /// <summary>From now on syncs of a range's files on a node do not return before the result is set.</summary>
        public ManualResetEventSlim HangFiles(int node, RangeId range)
        {
            var goesOn = new ManualResetEventSlim();
            GrainDbCluster.FilesOf(cluster.Nodes[node]).Disturbance = (path, isSync) =>
            {
                if (isSync && path.Contains($"/ranges/{range}/", StringComparison.Ordinal))
                    goesOn.Wait();
            };
            return goesOn;
        }

        /// <summary>Starts a node again, after it was stopped or killed, on what is in its directory.</summary>
        public async Task RestartAsync(int node)
        {
            cluster.Network.Heal();
            await cluster.StartAgainAsync(node);
            await cluster.WaitUntilReadyAsync(cluster.Nodes[node]);
        }

        /// <summary>Starts a node without healing anything or waiting until it is of use.</summary>
        public Task StartAgainAsync(int node) => cluster.StartNodeAsync(cluster.Nodes[node]);

        public async Task<WriteResult> PutAsync(
            int node,
            string keyspace,
            string key,
            string value,
            WriteCondition condition = default
        ) =>
            await cluster
                .Keys(node)
                .WriteAsync(
                    keyspace,
                    new KeyWrite(
                        Encoding.UTF8.GetBytes(key),
                        WriteKind.Put,
                        Encoding.UTF8.GetBytes(value),
                        "text/plain",
                        condition,
                        null
                    ),
                    new WriteOptions(WriteLevel.Quorum, null),
                    GrainDbCluster.Timeout,
                    TestContext.Current.CancellationToken
                );

        public async Task<ReadResult> GetAsync(
            int node,
            string keyspace,
            string key,
            Timestamp asOf = default,
            ReadConsistency consistency = default
        ) =>
            await cluster
                .Keys(node)
                .ReadAsync(
                    keyspace,
                    Encoding.UTF8.GetBytes(key),
                    asOf,
                    consistency,
                    GrainDbCluster.Timeout,
                    TestContext.Current.CancellationToken
                );
    }

    private static bool IsJournal(string path) => Path.GetFileName(path) == Journal.FileName;

    private static void BuryFast(ClusterMembershipOptions options)
    {
        options.ProbeTimeout = options.MinProbeTimeout = TimeSpan.FromMilliseconds(500);
        options.MaxProbeTimeout = TimeSpan.FromSeconds(1);
        options.NumMissedProbesLimit = 2;
        options.TableRefreshTimeout = TimeSpan.FromSeconds(1);
        options.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(1);
    }
}
