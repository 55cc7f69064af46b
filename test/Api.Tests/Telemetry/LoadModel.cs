using GrainDb.Shared.Admission;

namespace GrainDb.Api.Tests.Telemetry;

/// <summary>
/// A limit and a detector in front of a cluster that works off its calls one by one, in steps of a virtual millisecond.
/// Under overload it refuses what finds no room, as a node does.
/// </summary>
/// <param name="capacity">Calls a second.</param>
internal sealed class LoadModel(int capacity)
{
    public const int Least = 64;

    private readonly ConcurrencyLimit _limit = new(Least, leastInOverload: Least / 4);
    private readonly Queue<(int Due, bool IsStuck)> _waiting = [];
    private readonly PriorityQueue<(Ticket Ticket, int Due, int Waited, bool IsStuck), double> _running = new();
    private readonly Random _random = new(1);
    private OverloadDetector? _detector;
    private double _busyUntil;
    private double _owed;
    private int _now;
    private int _begun;

    /// <summary>Milliseconds that each call takes without using the cluster.</summary>
    public int Way { get; set; } = 1;

    /// <summary>The same, but the answer says so.</summary>
    public int IndexWait { get; set; }

    /// <summary>Every so many calls, one takes a millisecond instead of <see cref="Way"/>; zero for none.</summary>
    public int NearEvery { get; init; }

    /// <summary>Calls a second beside the others that get no answer, until they fail after ten seconds.</summary>
    public int StuckRate { get; set; }

    /// <summary>The most milliseconds for which one of the other calls has waited for room.</summary>
    public int LongestWait { get; private set; }

    public int InTime { get; private set; }

    public int Refused { get; private set; }

    public int Running => _limit.Running;

    public int Waiting => _waiting.Count;

    /// <summary>The cluster answers no new call for so long.</summary>
    public void Stall(int milliseconds) => _busyUntil = _now + milliseconds;

    public void Begin(int calls)
    {
        for (var call = 0; call < calls; call++)
            _waiting.Enqueue((_now, IsStuck: false));
    }

    /// <summary>Calls come on a schedule. The counts begin anew.</summary>
    public void Offer(int rate, int seconds) => Run(seconds, () =>
        {
            _owed += rate / 1000.0;
            Begin((int)_owed);
            _owed %= 1;
        });

    /// <summary>
    /// Each caller begins a call when its last has ended. They join one by one. The counts begin anew.
    /// </summary>
    public void Repeat(int callers, int seconds)
    {
        var joined = Running + Waiting;
        Run(seconds, () => Begin(Math.Min(callers, ++joined) - Running - Waiting));
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private void Run(int seconds, Action call)
    {
        InTime = 0;
        Refused = 0;
        LongestWait = 0;
        for (var end = _now + (1000 * seconds); _now < end; _now++)
        {
            Answer();
            if (_random.Next(1000) < StuckRate)
                _waiting.Enqueue((_now, IsStuck: true));
            call();
            Admit();
            if (Waiting == 0 && _detector is not { IsOverloaded: true })
            {
                _detector = null;
                _limit.NoteOverload(isOverloaded: false);
            }
            else if (_now % AdmissionQueue.TickPeriod.Milliseconds == 0)
            {
                Tick();
            }
        }
    }

    private void Tick()
    {
        _detector ??= new();
        var longestWait = At(_waiting.TryPeek(out var oldest) ? _now - oldest.Due : 0);
        _detector.Tick(Running + Waiting, connections: 0, longestWait, _limit.Tick());
        _limit.NoteOverload(_detector.IsOverloaded || _detector.IsRising);
    }

    private void Answer()
    {
        while (_running.TryPeek(out var call, out var end) && end <= _now)
        {
            _running.Dequeue();
            _limit.End(call.Ticket, At(_now), Endings.Of(call.IsStuck ? "unavailable" : null), At(call.Waited));
            InTime += _now - call.Due <= 1000 ? 1 : 0;
        }
    }

    private void Admit()
    {
        while (_limit.HasRoom && _waiting.TryDequeue(out var call))
        {
            if (call.IsStuck)
            {
                _running.Enqueue((_limit.Begin(At(_now)), call.Due, 0, IsStuck: true), _now + 10_000);
                continue;
            }

            LongestWait = Math.Max(LongestWait, _now - call.Due);
            _busyUntil = Math.Max(_busyUntil, _now) + (1000.0 / capacity);
            var way = NearEvery > 0 && ++_begun % NearEvery == 0 ? 1 : Way;
            _running.Enqueue((_limit.Begin(At(_now)), call.Due, IndexWait, false), _busyUntil + way + IndexWait);
        }

        for (; _detector is { IsOverloaded: true } && _waiting.TryDequeue(out _); Refused++)
            _detector.NoteRefusal();
    }
}
