using GrainDb.Engine.Membership;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Membership;

/// <summary>
/// The membership group from one seed. It begins with one node and grows. Nodes lose power, are stopped and cut off,
/// messages are lost, and wall clocks are up to a year apart. Each leader counts the value up. No number may be
/// acknowledged twice, no read may miss one, and the group must count again once it is left alone.
/// </summary>
internal sealed class GroupRun
{
    private const int PaddingBytes = 4096; // so that logs are cut, and late nodes get snapshots

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    private readonly World _world;
    private readonly SimulatedNetwork _network;
    private readonly Random _random;
    private readonly Node[] _nodes;
    private readonly HashSet<int> _written = [];

    public GroupRun(int seed)
    {
        _world = new World(seed, Trace.None);
        _network = new SimulatedNetwork(_world, _ => "");
        _random = _world.NewRandom("group");
        _nodes = [.. Enumerable.Range(1, _random.Next(3, 8)).Select(number => new Node(this, number))];
    }

    /// <summary>The highest number that a leader has acknowledged.</summary>
    public int Count { get; private set; }

    public int Leaders { get; private set; }

    public int VoterChanges { get; private set; }

    /// <summary>Returns the broken promises.</summary>
    public List<string> Run()
    {
        Array.ForEach(_nodes, node => node.Start());
        _network.Faults = new LinkFaults
        {
            LossShare = 0.03,
            RepeatShare = 0.02,
            LateShare = 0.01,
        };
        for (var round = 0; round < 20; round++)
        {
            _world.RunUntil(() => false, TimeSpan.FromSeconds(_random.Next(5) == 0 ? 12 : 2 * _random.NextDouble()));
            Harm(
                _nodes.FirstOrDefault(node => node.IsLeading && _random.Next(2) == 0)
                    ?? _nodes[_random.Next(_nodes.Length)]
            );
        }

        _network.Heal();
        _network.Faults = LinkFaults.Good;
        var before = Count;
        var size = _nodes.Length == 7 ? 5 : 3;
        if (
            !_world.RunUntil(
                () =>
                    Count > before + 3 && _nodes.Any(node => node.IsLeading && node.Value.Voters.Voters.Length == size),
                TimeSpan.FromSeconds(90)
            )
        )
            _world.Fail(
                $"the group does not count with {size} voters: "
                    + $"{string.Join("; ", _nodes.Select(node => node.Value.Voters))}"
            );
        return _world.Failures;
    }

    private void Harm(Node node)
    {
        switch (_random.Next(5))
        {
            case 0:
                node.LosePower(TimeSpan.FromSeconds(_random.Next(4) == 0 ? 40 : _random.NextDouble()));
                break;
            case 1:
                node.Process.Pause(TimeSpan.FromSeconds(5 * _random.NextDouble()));
                break;
            case 2:
                var isOneWay = _random.Next(2) == 0;
                foreach (var other in _nodes.Where(other => other != node))
                {
                    _network.Cut(other.Replica.Node, node.Replica.Node);
                    if (!isOneWay)
                        _network.Cut(node.Replica.Node, other.Replica.Node);
                }

                break;
            default:
                _network.Heal();
                break;
        }
    }

    private sealed class Node(GroupRun run, int number) : IReplicaTransport
    {
        private readonly ClockFaults _clock = new() { WallOffset = TimeSpan.FromDays(run._random.Next(-365, 365)) };
        private FaultyFileSystem _disk = NewDisk();
        private TimeSpan _downSince;

        public ReplicaDescriptor Replica { get; } = new($"node{number}", new Guid(number, 0, 0, new byte[8]));

        public SimulatedProcess Process { get; private set; } = null!;

        public ReplicatedValue Value { get; private set; } = null!;

        public bool IsLeading => Process.IsAlive && Value.Leader is not null;

        public void Start()
        {
            var process = Process = new SimulatedProcess(run._world, Replica.Node, run._random);
            var time = new NodeClock(process, _clock, run._random);
            run._network.Attach(process);
            process.Run(() =>
                Value = new ReplicatedValue(
                    new ReplicatedValueOptions(
                        Replica,
                        "/group",
                        IsFirst: number == 1,
                        NewNonce,
                        work => process.Post(_ => work(), null),
                        time
                    ),
                    _disk,
                    this
                )
            );
            process.Start(() => TickAsync(Value, time));
            process.Start(() => LeadAsync(Value, time));
        }

        public void LosePower(TimeSpan downFor)
        {
            if (!Process.IsAlive)
                return;
            Process.Die();
            (_disk, _downSince) = (_disk.AfterPowerLoss(CrashOutcome.Random(run._random.Next())), run._world.Elapsed);
            run._world.Schedule(downFor, null, Start);
        }

        public Task<PromiseAnswer?> PromiseAsync(ReplicaDescriptor to, PromiseRequest request) =>
            CallAsync(to, request, value => value.Promise(request));

        public Task<AppendAnswer?> AppendAsync(ReplicaDescriptor to, AppendRequest request) =>
            CallAsync(to, request, value => value.Append(request));

        public Task<FetchAnswer?> FetchAsync(ReplicaDescriptor to, FetchRequest request) =>
            CallAsync(to, request, value => value.Fetch(request));

        public Task<SnapshotAnswer?> SnapshotAsync(ReplicaDescriptor to, SnapshotChunk chunk) =>
            CallAsync(to, chunk, value => value.ReceiveSnapshot(chunk));

        public void Release(ReplicaDescriptor to, ReleaseNotice notice) =>
            _ = CallAsync(to, notice, value => value.Release(notice));

        private static FaultyFileSystem NewDisk()
        {
            var disk = new FaultyFileSystem();
            disk.CreateDirectory("/group");
            disk.SyncDirectory("/");
            return disk;
        }

        private Guid NewNonce() => new(run._random.Next(), 0, 0, BitConverter.GetBytes(run._random.NextInt64()));

        private Task<T?> CallAsync<T>(ReplicaDescriptor to, object request, Func<ReplicatedValue, T?> call)
            where T : class =>
            run._network.CallAsync(
                Process,
                to.Node,
                request,
                () => new ValueTask<T>(call(run._nodes.First(node => node.Replica == to).Value)!),
                TimeSpan.FromSeconds(1.5),
                mayRepeat: true
            );

        /// <summary>No node is told of a leader, so replaced voters campaign too.</summary>
        private static async Task TickAsync(ReplicatedValue value, TimeProvider time)
        {
            for (var tick = 1; ; tick++)
            {
                await Task.Delay(Tick, time);
                value.Tick(isLeaderKnown: false);
                if (tick % 50 == 0)
                    _ = value.CompactAsync();
            }
        }

        private async Task LeadAsync(ReplicatedValue value, TimeProvider time)
        {
            ValueLeader? last = null;
            while (true)
            {
                await Task.Delay(Tick * 2, time);
                if (value.Leader is not { } leader)
                    continue;
                run.Leaders += leader == last ? 0 : 1;
                last = leader;
                await CountAsync(leader);
                List<GroupNode> nodes =
                [
                    .. run._nodes.Select(node => new GroupNode(
                        node.Replica,
                        node.Process.IsAlive ? TimeSpan.Zero : run._world.Elapsed - node._downSince,
                        false
                    )),
                ];
                if (
                    !leader.Voters.IsJoint
                    && GroupVoters.Choose(leader.Voters.Voters, Replica.Node, nodes) is { } wanted
                    && await leader.ChangeVotersAsync(wanted) is null
                )
                    run.VoterChanges++;
            }
        }

        private async Task CountAsync(ValueLeader leader)
        {
            var acknowledged = run.Count;
            var read = await leader.ReadAsync();
            if (read.Failure is not null)
                return;
            var count = read.Found ? BitConverter.ToInt32(read.Value.Span) : 0;
            if (count < acknowledged)
                run._world.Fail($"{Replica.Node} read {count} after {acknowledged} was acknowledged");
            if (
                (
                    await leader.WriteAsync(
                        (byte[])[.. BitConverter.GetBytes(count + 1), .. new byte[PaddingBytes]],
                        read.Found ? read.Version : default
                    )
                ).Failure
                is not null
            )
                return;
            if (!run._written.Add(count + 1))
                run._world.Fail($"{count + 1} was acknowledged twice");
            run.Count = Math.Max(run.Count, count + 1);
        }
    }
}
