using GrainDb.Engine.Jobs;
using GrainDb.Engine.Partitions;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Wiring;

/// <summary>What a node has for eventual keyspaces: requests, hints, repair, and replicas that come and go.</summary>
internal sealed class PartitionParts
{
    public PartitionParts(NodeEnvironment host, ReplicaParts replicas, ControlParts control, Mailbox mail)
    {
        var (nodes, options, clock, time) = (host.Nodes, host.Eventual, host.Clock, host.Time);
        var (own, files, catalog, storage) = (replicas.Eventual, replicas.Storage, control.Catalog, host.Storage);
        View = new(nodes, catalog);
        Answers = new(own);
        Hints = new(
            host.Settings,
            nodes,
            files,
            replicas.Memory,
            clock,
            storage,
            host.Taps.Hints,
            host.Log<NodeHints>()
        );
        Transport = new(nodes, AnswerAsync, mail, host.EventualCarrier, storage, options);
        Coordinator = new(nodes, own, View, Transport, catalog, options, clock, time);
        Conflicts = new(nodes, View, own, Transport, time);
        Router = new(nodes, View, Transport, Conflicts, catalog, control.Requests, host.Profiler, clock, time);
        Reader = new(Router, View, Transport, catalog, time);
        Listing = new(Router, Reader, clock, time);
        Loads = new(Router, Reader, catalog, options, clock, time);
        var (meters, log) = (new EventualInstruments(nodes, own, Hints), host.Log<AntiEntropy>());
        var tombstones = new TombstoneCollection(nodes, own, View, Transport, meters, options, clock, time, log);
        Repair = new(nodes, own, View, Transport, tombstones, meters, options, time, log);
        Damaged = new(
            nodes,
            own,
            View,
            Transport,
            catalog,
            options,
            storage,
            files,
            time,
            host.Log<DamagedPartitions>()
        );
        IJob[] jobs =
        [
            new EventualReplacement(nodes, files, View, catalog, Repair, host.Log<EventualReplacement>()),
            new EventualDeparture(
                nodes,
                files,
                own,
                View,
                Transport,
                catalog,
                options,
                time,
                host.Log<EventualDeparture>()
            ),
        ];
        Loops =
        [
            Repair,
            Damaged,
            new HintDelivery(Hints, Transport, View, meters, catalog, nodes, options, time, host.Log<HintDelivery>()),
            new ExpiredValues(own, View, files, options, storage, time, host.Log<ExpiredValues>()),
            .. jobs.Select(job => new JobDriver(job, nodes, catalog, host.Control, time, host.Logs)),
        ];
    }

    public EventualPartitions View { get; }

    public EventualAnswers Answers { get; }

    public NodeHints Hints { get; }

    public EventualTransport Transport { get; }

    public EventualCoordinator Coordinator { get; }

    public ConflictSearch Conflicts { get; }

    public EventualRouter Router { get; }

    public PartitionReader Reader { get; }

    public EventualListing Listing { get; }

    public EventualLoads Loads { get; }

    public AntiEntropy Repair { get; }

    public DamagedPartitions Damaged { get; }

    public IReadOnlyList<BackgroundLoop> Loops { get; }

    /// <summary>Answers a request of an <see cref="IEventualCarrier"/>. The task has the answer's type.</summary>
    public Task AnswerAsync(RangeId partition, object request) =>
        request switch
        {
            CoordinateWrite write => Coordinator.WriteAsync(partition, write),
            CoordinateRead read => Coordinator.ReadAsync(partition, read),
            MergeRequest merge => Answers.MergeAsync(partition, merge),
            StateRequest state => Answers.ReadAsync(partition, state),
            ExchangeRequest exchange => Answers.OpenExchangeAsync(partition, exchange),
            TreeRequest tree => Answers.GetTreeAsync(partition, tree),
            LeafRequest leaf => Answers.GetLeafAsync(partition, leaf),
            StatesRequest states => Answers.GetStatesAsync(partition, states),
            StatesExport export => Answers.ExportAsync(partition, export),
            RoundRequest round => Answers.StepAsync(partition, round),
            RequestQuery query => Answers.FindRequestAsync(partition, query),
            DismissRequest dismiss => Answers.DismissAsync(partition, dismiss.Key, dismiss.Winner),
            CompareRequest => Task.FromResult(Repair.Request(partition)),
            Hint hint => Hints.StoreAsync(hint),
            CloseHintsRequest close => Hints.CloseAsync(close),
            ConflictQuery query => Conflicts.FindHereAsync(query),
            _ => throw new ArgumentOutOfRangeException(nameof(request)),
        };
}
