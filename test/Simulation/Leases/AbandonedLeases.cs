using GrainDb.Engine.Leases;
using GrainDb.Engine.Time;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Leases;

/// <summary>Leases that nobody renews, under reapers that a test replaces. The database notices an early end.</summary>
internal sealed class AbandonedLeases
{
    private readonly World _world;
    private readonly LeaseDatabase _database;
    private readonly Random _random;
    private SimulatedProcess? _leader;
    private int _granted;

    public AbandonedLeases(int seed)
    {
        _world = new(seed, Trace.None);
        (_database, _random) = (new(_world), _world.NewRandom("leases"));
        ReplaceLeader();
    }

    public LeaseTrouble Trouble { get; } = new() { IsCalm = true };

    public IReadOnlyList<string> Violations => _world.Failures;

    public int Expired => _database.Expired;

    public IEnumerable<string> Rows => _database.Leftovers;

    public void Grant(TimeSpan timeToLive)
    {
        var process = new SimulatedProcess(_world, "holder", _random);
        var operations = new LeaseOperations(new LeaseCalls(process, _database, Trouble, _random));
        var id = FormattableString.Invariant($"{(int)timeToLive.TotalMilliseconds:x6}{++_granted:x26}");
        var budget = new TimeBudget(new NodeClock(process, new(), _random), timeToLive);
        process.Start(() => operations.GrantAsync(LeaseDatabase.Leases, id, idempotency: null, budget, default));
    }

    /// <summary>Kills the leader. The wall clock of the next one is wrong by up to two hours.</summary>
    public void ReplaceLeader()
    {
        _leader?.Die();
        var clock = new ClockFaults { WallOffset = TimeSpan.FromHours(_random.Next(-2, 3)) };
        _leader = LeaseRun.StartLeader(_world, _database, Trouble, clock, _random);
    }

    public void Pass(TimeSpan time)
    {
        var hasPassed = false;
        _world.Schedule(time, null, () => hasPassed = true);
        _world.RunUntil(() => hasPassed, time * 2);
    }
}
