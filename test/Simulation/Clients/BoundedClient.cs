using System.Text;
using GrainDb.Histories;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Clients;

/// <summary>
/// Reads with a bound on staleness, at readers and voters in any region. The history checks each value against its
/// snapshot. This class checks the staleness in each answer: the snapshot has every write of the range that was
/// acknowledged longer ago than that.
/// </summary>
internal sealed class BoundedClient
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMilliseconds(800);
    private static readonly int[] BoundsMs = [200, 400, 1000, 60_000];

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProcess _process;
    private readonly Random _random;

    // Each answer, the range as its replica knew it, and the moment up to which it promised all writes.
    private readonly List<(Operation Read, RangeDescriptor Range, long CompleteUntil)> _promises = [];

    public BoundedClient(SimulatedCluster cluster)
    {
        _cluster = cluster;
        _random = cluster.World.NewRandom("bounded");
        _process = new SimulatedProcess(cluster.World, "bounded", _random);
        cluster.Network.Attach(_process);
        _process.Start(WorkAsync);
    }

    /// <summary>Reads that a reader served.</summary>
    public int AtReaders { get; private set; }

    public IEnumerable<string> Judge(IReadOnlyList<Operation> history)
    {
        // Nothing is promised about real time while clocks are further apart than the nodes were told.
        var writes = history
            .Where(operation =>
                operation is { Kind: OperationKind.Put, Outcome: OperationOutcome.Ok }
                && !_cluster.Profile.IsBeyondOffset
            )
            .ToList();
        foreach (var (read, range, until) in _promises)
        {
            if (
                writes.Find(write =>
                    write.Returned < until
                    && write.Version > read.ReadAt
                    && range.Contains(Encoding.UTF8.GetBytes(write.Key))
                ) is
                { } missed
            )
                yield return $"staleness: {read} promised all writes until {new TimeSpan(until).TotalSeconds:F6}, "
                    + $"and its snapshot {read.ReadAt} lacks {missed}";
        }
    }

    private async Task WorkAsync()
    {
        var clock = new NodeClock(_process, new(), _random);
        while (_cluster.AreClientsWorking)
        {
            await Task.Delay(_random.Next(30) * TimeSpan.FromMilliseconds(1), clock);
            var key = _cluster
                .Data.Areas[_random.Next(_cluster.Data.Areas.Count)]
                .Key(_random.Next(_cluster.Profile.Keys));
            var range = _cluster.Data.RangeOf(key);
            List<ReplicaDescriptor> replicas =
            [
                .. range.Descriptor.Readers ?? [],
                .. range.Director.Serving?.Configuration.Voters.Take(1) ?? [],
            ];
            if (replicas.Count > 0)
                _process.Start(() => ReadAsync(key, range, replicas[_random.Next(replicas.Count)]));
        }
    }

    private async Task ReadAsync(string key, SimulatedRange range, ReplicaDescriptor replica)
    {
        var bound = TimeSpan.FromMilliseconds(BoundsMs[_random.Next(BoundsMs.Length)]);
        var operation = _cluster.Data.History.Invoke(
            new Operation
            {
                Client = _process.Name,
                Key = key,
                Kind = OperationKind.Read,
                IsStaleRead = true,
                Invoked = _cluster.World.Now,
            }
        );
        var request = new RangeRead(Encoding.UTF8.GetBytes(key), AsOf: default, range.Descriptor.Generation)
        {
            Consistency = new(ReadLevel.Bounded, bound, Seen: default, LocalOnly: true),
        };
        var (servedAt, known) = (0L, range.Descriptor);
        if (
            await _cluster.Network.CallAsync(
                _process,
                replica.Node,
                $"{operation}",
                Serve,
                CallTimeout,
                mayRepeat: false
            )
            is not { Failure: null } result
        )
            return;
        if (!(result.Staleness <= bound))
            _cluster.World.Fail($"{operation} allowed a staleness of {bound}, and got one of {result.Staleness}");
        var seen = result.Found
            ? new SeenState(Encoding.UTF8.GetString(result.Value.Span), result.Version)
            : SeenState.Absent;
        operation = operation with
        {
            Outcome = OperationOutcome.Ok,
            Seen = seen,
            ReadAt = result.ReadTimestamp,
            AnsweredBy = replica.Node,
            Returned = _cluster.World.Now,
        };
        _cluster.Data.History.Return(operation);
        _promises.Add((operation, known, servedAt - result.Staleness.GetValueOrDefault().Ticks));
        AtReaders += result.ServedBy!.Role == ReplicaRole.Reader ? 1 : 0;

        ValueTask<ReadResult> Serve()
        {
            var node = _cluster.MachineOf(replica.Node);
            (servedAt, known) = (_cluster.World.Now, node.Program.Catalog.Find(range.Id) ?? known);
            return node.Program.Node.Reads.ReadAsync(range.Id, request);
        }
    }
}
