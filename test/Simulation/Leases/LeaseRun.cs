using GrainDb.Engine.Leases;
using GrainDb.Interfaces.Errors;
using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Leases;

/// <summary>What one seed gave.</summary>
/// <param name="Violations">Broken promises.</param>
/// <param name="Renewals">Acknowledged renewals.</param>
/// <param name="Expired">Leases that a reaper ended.</param>
/// <param name="KeysDeleted">Keys that went with their lease.</param>
/// <param name="Refusals">Puts whose lease was full, or had ended.</param>
internal sealed record LeaseRunResult(
    IReadOnlyList<string> Violations,
    int Renewals,
    int Expired,
    int KeysDeleted,
    int Refusals
);

/// <summary>
/// One run: holders come and die, while the leader of their leases crashes, stands still, loses its quorum and sees its
/// wall clock jump. Then the database is calm, and keys must go in time. At last all holders die, and nothing may stay.
/// </summary>
internal sealed class LeaseRun(World world)
{
    private static readonly TimeSpan Phase = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ShortestTimeToLive = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestTimeToLive = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan Lateness = TimeSpan.FromSeconds(2);

    private readonly LeaseDatabase _database = new(world);
    private readonly LeaseTrouble _trouble = new();
    private readonly ClockFaults _leaderClock = new();
    private readonly Random _random = world.NewRandom("leases");
    private readonly List<(SimulatedProcess Process, LeaseHolder Holder)> _holders = [];
    private SimulatedProcess _leader = null!;
    private bool _isOver;

    public static IReadOnlyList<string> Keyspaces { get; } = ["one", "two"];

    public static LeaseRunResult One(int seed, Trace trace) => new LeaseRun(new World(seed, trace)).Run();

    private LeaseRunResult Run()
    {
        StartLeader();
        StartHolders();
        Harm();
        world.RunUntil(() => false, Phase);
        _trouble.IsCalm = true;
        world.RunUntil(() => false, LongestTimeToLive); // the last harm ends
        JudgeLateness(world.Elapsed);
        world.RunUntil(() => false, Phase / 2);
        _isOver = true;
        _holders.ForEach(each => each.Process.Die());
        world.RunUntil(() => false, LongestTimeToLive + Lateness);
        if (world.Failures.Count == 0 && _database.Leftovers.FirstOrDefault() is { } left)
            world.Fail($"'{left}' outlives all holders");
        return new(
            world.Failures,
            _holders.Sum(each => each.Holder.Renewals),
            _database.Expired,
            _database.KeysDeleted,
            _holders.Sum(each => each.Holder.Refusals)
        );
    }

    /// <summary>Starts a process that runs a reaper.</summary>
    public static SimulatedProcess StartLeader(
        World world,
        LeaseDatabase database,
        LeaseTrouble trouble,
        ClockFaults clock,
        Random random
    )
    {
        var process = new SimulatedProcess(world, "leader", random);
        var calls = new LeaseCalls(process, database, trouble, random);
        var time = new NodeClock(process, clock, random);
        var driver = new ReaperDriver(LeaseDatabase.Leases, calls, calls, time);
        process.Start(async () =>
        {
            while (true)
            {
                if (await driver.RoundAsync(default) is { Failure: { Code: ErrorCode.Internal } bug })
                    world.Fail(bug.Detail);
                await Task.Delay(ReaperDriver.Interval, time);
            }
        });
        return process;
    }

    private void StartLeader() => _leader = StartLeader(world, _database, _trouble, _leaderClock, _random);

    private void StartHolders()
    {
        if (_isOver)
            return;
        var process = new SimulatedProcess(world, "holder", _random);
        var calls = new LeaseCalls(process, _database, _trouble, _random);
        var holder = new LeaseHolder(process, _database, calls, new NodeClock(process, new(), _random), _random);
        _holders.Add((process, holder));
        process.Start(() => holder.RunAsync(_holders.Count));
        world.Schedule(TimeSpan.FromSeconds(2) * _random.NextDouble(), null, StartHolders);
    }

    /// <summary>One harm at a time, each shorter than every time to live, with time for a renewal in between.</summary>
    private void Harm()
    {
        if (_trouble.IsCalm)
            return;
        var (kind, duration) = (_random.Next(6), ShortestTimeToLive * Math.Sqrt(_random.NextDouble()));
        world.Trace.Write(world, null, $"harm {kind} for {duration}");
        _trouble.OutageSince = kind < 3 ? world.Elapsed : null;
        switch (kind)
        {
            case 0:
                _leader.Die();
                break;
            case 1:
                _leader.Pause(duration);
                break;
            case 3:
                _trouble.LostKeyspace = Keyspaces[_random.Next(Keyspaces.Count)];
                break;
            case 4:
                _database.HeldAt = _database.Now;
                break;
            case 5:
                _leaderClock.WallOffset += TimeSpan.FromHours(_random.Next(-2, 3));
                break;
            default:
                break; // the leader lives, and has no quorum
        }

        world.Schedule(duration, null, () =>
        {
            (_trouble.OutageSince, _trouble.LostKeyspace, _database.HeldAt) = (null, null, null);
            if (!_leader.IsAlive)
                StartLeader();
            world.Schedule(TimeSpan.FromSeconds(1 + _random.NextDouble()), null, Harm);
        });
    }

    private void JudgeLateness(TimeSpan calmSince)
    {
        foreach (var (key, renewedAt, timeToLive) in _database.LeasedKeys)
        {
            if (world.Elapsed > (renewedAt > calmSince ? renewedAt : calmSince) + timeToLive + Lateness)
                world.Fail($"'{key}' is still there, {world.Elapsed - renewedAt} after the last renewal");
        }

        world.Schedule(TimeSpan.FromMilliseconds(100), null, () => JudgeLateness(calmSince));
    }
}
