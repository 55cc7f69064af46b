using GrainDb.Engine.Sagas;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Sagas;

/// <summary>
/// The limiter that all activations share. Other sagas fill it again and again, so that calls wait for their turns
/// while everything else happens to the saga.
/// </summary>
internal sealed class SimulatedLimiter
{
    private const int LongestBacklogMilliseconds = 1_000;

    private readonly World _world;
    private readonly Random _random;
    private readonly CallLimiter _limiter;
    private readonly SagaCallKind _kind;
    private int _underWay;

    public SimulatedLimiter(World world)
    {
        _world = world;
        _random = world.NewRandom("limiter");
        _limiter = new CallLimiter(new Clock(world));
        _kind = _random.GetItems(Enum.GetValues<SagaCallKind>(), 1)[0];
    }

    /// <summary>Whether other sagas begin no more calls.</summary>
    public bool IsCalm { get; set; }

    /// <summary>How many calls of the saga have waited for their turns.</summary>
    public int Waits { get; private set; }

    public bool IsEmpty => _limiter.IsEmpty;

    public CallLimiter.Permit? Request(SagaStep step, Action drive)
    {
        var permit = _limiter.Request(step, _kind, () => _world.Schedule(TimeSpan.Zero, null, drive));
        if (permit is { IsGranted: false })
            Waits++;
        return permit;
    }

    /// <summary>Counts calls that begin, or with a negative number end, apart from the limiter.</summary>
    public void Count(int calls)
    {
        _underWay += calls;
        var bound = _kind == SagaCallKind.Transactional ? CallLimiter.MaxTransactional : CallLimiter.MaxExternal;
        if (_underWay > bound)
            _world.Fail($"{_underWay} calls are under way, and the bound is {bound}");
    }

    /// <summary>Has other sagas call the service of a step, in one backlog after another.</summary>
    public void Compete(SagaStep step)
    {
        if (IsCalm || _kind == SagaCallKind.BuiltIn)
            return;
        var calls = _kind == SagaCallKind.Transactional ? 2 * CallLimiter.MinTransactional : CallLimiter.MaxExternal;
        var permits = new List<CallLimiter.Permit>();
        for (var i = 0; i < calls; i++)
        {
            var index = i;
            permits.Add(_limiter.Request(step, _kind, () => Begin(permits[index]))!);
            if (permits[index].IsGranted)
                Begin(permits[index]);
        }

        _world.Schedule(Pause(), null, () =>
        {
            foreach (var permit in Enumerable.Reverse(permits))
            {
                Count(permit.IsGranted ? -1 : 0);
                permit.Release();
            }

            _world.Schedule(Pause(), null, () => Compete(step));
        });
    }

    private void Begin(CallLimiter.Permit permit)
    {
        Count(1);
        permit.Begin();
    }

    private TimeSpan Pause() => TimeSpan.FromMilliseconds(_random.Next(LongestBacklogMilliseconds));

    private sealed class Clock(World world) : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => world.Now;
    }
}
