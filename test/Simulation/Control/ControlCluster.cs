using System.Collections.Frozen;
using System.Collections.Immutable;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Control;

/// <summary>
/// Nodes that run the real control plane, with its default times. This class plays what lies outside: the founding of
/// the database, the membership table and the comparison of clocks.
/// </summary>
internal sealed class ControlCluster
{
    public static readonly TimeSpan DeclaredDeadAfter = TimeSpan.FromSeconds(4.5);

    /// <summary>Every job and every request of an operator ends so soon after the last fault.</summary>
    public static readonly TimeSpan EndsWithin = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, ControlNode> _nodes = [];
    private ImmutableSortedDictionary<string, string> _members = ImmutableSortedDictionary.Create<string, string>(
        StringComparer.Ordinal
    );
    private string[] _wrongClocks = [];
    private int _starts;

    /// <param name="world">The world.</param>
    /// <param name="regions">That of each node. All nodes begin as voters of the catalog.</param>
    public ControlCluster(World world, string[] regions)
    {
        (World, Random, Checks) = (world, world.NewRandom("control"), new(this));
        Network = new(world, Messages.Describe);
        Names = [.. regions.Select((_, index) => $"node{index + 1}")];
        var catalog = CatalogRange.Formed([.. Names.Select(name => new ReplicaDescriptor(name, NewId()))]);
        foreach (var (voter, region) in catalog.Replicas.Zip(regions))
        {
            var clocks = new ClockFaults
            {
                Rate = 1 + (Profile.MaxDrift * ((2 * Random.NextDouble()) - 1)),
                WallOffset = Profile.MaxClockOffset * Random.NextDouble(),
            };
            var machine = new ControlMachine(voter.Node, region, NewId(), clocks) { Catalog = new(null, catalog) };
            machine.Manifest[catalog.Id] = new(catalog.Id, voter.Id, new(catalog.Replicas, []));
            Start(machine);
        }

        Found(catalog, [.. regions.Distinct()]);
    }

    public World World { get; }
    public Random Random { get; }
    public SimulatedNetwork Network { get; }
    public ControlChecks Checks { get; }
    public string[] Names { get; }
    public List<(RangeId Range, string Node, ElectionReason Reason)> Campaigns { get; } = [];
    public List<(RangeId Range, string From, string To, TimeSpan At)> Handovers { get; } = [];

    /// <summary>The node on which each interactive transaction has begun.</summary>
    public Dictionary<TransactionId, string> TransactionNodes { get; } = [];

    /// <summary>Gets the node that begins to write.</summary>
    public Action<string>? OnCatalogWrite { get; set; }

    public CatalogSnapshot Catalog => Checks.Newest;

    public bool HasFailed => World.Failures.Count > 0;

    public IEnumerable<ControlNode> Running => _nodes.Values.Where(node => node.Process.IsAlive);

    public ControlNode this[string name] => _nodes[name];

    public Guid NewId()
    {
        var bytes = new byte[16];
        Random.NextBytes(bytes);
        return new(bytes);
    }

    public T Any<T>(IEnumerable<T> items) => Random.GetItems<T>([.. items], 1)[0];

    /// <summary>The only node that has a lease; null if none has.</summary>
    public string? Leading(RangeId range) =>
        Running.FirstOrDefault(node => node.Replicas.FindLeader(range) is { HasLease: true })?.Name;

    /// <summary>The others declare the node dead later, unless it restarts before.</summary>
    public void Lose(string name, Action<string> harm)
    {
        var lost = this[name];
        harm(name);
        World.Schedule(DeclaredDeadAfter, owner: null, () =>
        {
            _members = this[name] == lost ? _members.Remove(name) : _members;
            Announce();
        });
    }

    public void Kill(string name)
    {
        this[name].Trace("is killed");
        this[name].Process.Die();
        this[name].Machine.Disk = this[name].Machine.Disk.AfterProcessKill();
    }

    /// <summary>The node's disk keeps only some of what was not synced.</summary>
    public void LosePower(string name)
    {
        Kill(name);
        this[name].Machine.Disk = this[name].Machine.Disk.AfterPowerLoss(CrashOutcome.Random(Random.Next()));
    }

    public void Restart(string name)
    {
        if (this[name].Process.IsAlive)
            Kill(name);
        Start(this[name].Machine);
    }

    public void Cut(string name, bool bothWays = true)
    {
        foreach (var other in Names.Where(other => other != name))
        {
            Network.Cut(other, name);
            if (bothWays)
                Network.Cut(name, other);
        }
    }

    public void HealNetwork()
    {
        Network.Heal();
        (Network.Faults, Network.Drops, Network.HoldsUp) = (LinkFaults.Good, null, null);
    }

    public void SetWrongClocks(params string[] nodes)
    {
        _wrongClocks = nodes;
        Announce();
    }

    public void Wait(TimeSpan time) => World.RunUntil(() => false, time);

    public void WaitUpTo(double seconds) => Wait(TimeSpan.FromSeconds(seconds * Random.NextDouble()));

    /// <summary>Looks ten times a second.</summary>
    public bool Until(Func<bool> condition, TimeSpan within)
    {
        for (var end = World.Elapsed + within; !HasFailed && World.Elapsed < end && !condition(); )
            Wait(TimeSpan.FromMilliseconds(100));
        return condition();
    }

    /// <summary>Begins a client's work on a node. It may be refused, or die with the node.</summary>
    public void Begin(ControlNode node, Func<ControlNode, Task> work) =>
        World.Schedule(TimeSpan.Zero, node.Process, () => node.Process.Start(async () =>
            {
                try
                {
                    await work(node);
                }
                catch (Exception exception) when (exception is GrainDbException || node.Calls.IsCallFailure(exception))
                {
                    node.Trace($"refuses: {exception.Message}");
                }
            }));

    /// <summary>Repeats a request on any member until it succeeds, as an operator does.</summary>
    public void Insist(string what, Func<ControlNode, Task> request)
    {
        var isDone = false;
        for (var end = World.Elapsed + EndsWithin; !isDone && !HasFailed && World.Elapsed < end; )
        {
            var (node, isOver) = (Any(Running.Where(node => _members.ContainsKey(node.Name))), false);
            Begin(node, async _ =>
            {
                try
                {
                    await request(node);
                    isDone = true;
                }
                finally
                {
                    isOver = true;
                }
            });
            Until(() => isOver || !node.Process.IsAlive, EndsWithin);
        }

        Expect(isDone, $"{what} does not succeed");
    }

    public void Change(Func<CatalogSnapshot, IEnumerable<MetaChange>> decide) =>
        Insist("a change of the catalog", node => node.Catalog.UpdateAsync(decide, CancellationToken.None));

    public void Create(KeyspaceDescriptor keyspace)
    {
        Insist("a new keyspace", node => node.Keyspaces.EnsureAsync(keyspace, CancellationToken.None));
        AwaitJobs();
    }

    /// <summary>Waits until the catalog has had no work for longer than the balancer hesitates.</summary>
    public void AwaitJobs()
    {
        var (version, since) = (Timestamp.Zero, World.Elapsed);
        var hasEnded = Until(
            () =>
            {
                if (Catalog.Version != version || Running.Any(node => node.Catalog.Current?.Version != version))
                    (version, since) = (Catalog.Version, World.Elapsed);
                return World.Elapsed - since > TimeSpan.FromSeconds(4) && FindWork() is null;
            },
            EndsWithin
        );
        Expect(hasEnded, $"a job does not end within 60 s of healing: {FindWork()}");
    }

    public void Expect(bool holds, string otherwise)
    {
        if (!holds && !HasFailed)
            World.Fail(otherwise);
    }

    private string? FindWork() =>
        Catalog.Splits.Any() ? "a split"
        : Catalog.Moves.Any() ? $"the move of range {Catalog.Moves[0].Range}"
        : Catalog.Operations.Any(operation => operation.State == OperationState.Running) ? "an operation"
        : Catalog.KeyspaceRows.Any(row => row.State != KeyspaceState.Active) ? "a keyspace"
        : Catalog.Failovers.Any(failover => failover.Unlisted is not []) ? "a list of lost writes"
        : Running.Any(node => node.Replicas.Ranges.Any(Catalog.IsDeleted)) ? "a deletion of replicas"
        : null;

    private void Found(RangeDescriptor range, string[] regions)
    {
        var catalog = new CatalogRow(NewId(), CatalogRow.FirstRangeId, RingVersion: 0) { Regions = regions };
        MetaChange[] rows =
        [
            MetaChange.Put(
                SystemKeyspaces.MetaKeyspace with
                {
                    ReplicationFactor = Names.Length,
                },
                KeyspaceState.Active
            ),
            MetaChange.Put(MetaRows.RangeKey(range.Id), range),
            .. Running.Select(node =>
                MetaChange.Put(
                    MetaRows.NodeKey(node.Name),
                    new NodeRow(node.Name, node.Machine.Incarnation, node.Machine.Region, 1, NodeState.Active, null)
                    {
                        RecordFormat = NodeRow.CurrentRecordFormat,
                    }
                )
            ),
        ];
        Insist("the founding", async node =>
        {
            await node.View.TryCreateAsync(catalog, rows, CancellationToken.None);
            await node.Catalog.RefreshAsync(CancellationToken.None);
        });
    }

    private void Start(ControlMachine machine)
    {
        var node = _nodes[machine.Name] = new(this, machine, World.NewRandom($"start {++_starts}"));
        Network.Attach(node.Process);
        _members = _members.SetItem(node.Name, $"{_starts}");
        Tell(node);
        Announce();
    }

    /// <summary>Each node hears of a change at its own time.</summary>
    private void Announce()
    {
        foreach (var node in Running)
            World.Schedule(TimeSpan.FromMilliseconds(Random.Next(300)), node.Process, () => Tell(node));
    }

    private void Tell(ControlNode node)
    {
        var cutOff = _nodes
            .Values.GroupBy(other => other.Machine.Region, other => other.Name)
            .Where(region => region.Key != node.Machine.Region && !region.Any(_members.ContainsKey))
            .SelectMany(region => region, (region, name) => (name, region.Key))
            .ToDictionary();
        node.Observe(new HealthInput.Membership(_members, FrozenSet<string>.Empty, cutOff));
        node.Observe(new HealthInput.WrongClocks(_wrongClocks));
    }
}
