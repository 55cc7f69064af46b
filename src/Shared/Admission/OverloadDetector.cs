namespace GrainDb.Shared.Admission;

/// <summary>
/// Tells an overload from other reasons for a queue. A burst, the backlog of a stall and a fixed number of callers make
/// a queue too, but all of its calls succeed if they keep their order. Only under overload does the queue keep growing
/// while calls are answered. Not thread-safe.
/// </summary>
internal sealed class OverloadDetector
{
    /// <summary>A program can begin so many calls within a moment, and then go on with that number.</summary>
    public const int UsualCalls = 1_100;

    /// <summary>So many calls are never an overload, however slow the machine is.</summary>
    public const int FewCalls = 256;

    /// <summary>A number between these two is an overload if it still rises after so many checks.</summary>
    private const int ChecksOfLongRise = 15;

    /// <summary>If so many calls have needed a new connection, it is too dear to wait for more evidence.</summary>
    public const int ManyConnections = 256;

    /// <summary>Otherwise the oldest call must have waited so long.</summary>
    public static readonly TimeSpan LongWait = TimeSpan.FromMilliseconds(500);

    /// <summary>The number of calls varies by so many without a trend.</summary>
    private const int Noise = 32;

    private const int Rises = 3;
    private const int ChecksOfRecentRise = 5;
    private const int TicksPerCheck = 2;
    private const int TicksPerCheckOfEnd = 10;

    private int _ticks;
    private int _calls;
    private int _rises;
    private int _checksOfRise;
    private int _checksSinceRise;
    private bool _hasRisenLong;
    private bool _hasStalled;
    private bool _hasRefused;

    public bool IsOverloaded { get; private set; }

    /// <summary>Whether the number of calls has risen again and again, and lately. An overload begins so.</summary>
    public bool IsRising => _rises >= Rises && _checksSinceRise < ChecksOfRecentRise;

    public void NoteRefusal() => _hasRefused = true;

    /// <param name="calls">The calls under way and in the queue.</param>
    /// <param name="connections">The connections that wait, each with a further call.</param>
    /// <param name="longestWait">How long the oldest call has been in the queue.</param>
    /// <param name="isStalled">Whether the calls under way get no answers.</param>
    public void Tick(int calls, int connections, TimeSpan longestWait, bool isStalled)
    {
        _hasStalled |= isStalled;
        if (++_ticks < (IsOverloaded ? TicksPerCheckOfEnd : TicksPerCheck))
            return;
        if (IsOverloaded)
            CheckEnd(calls);
        else if (KeepsGrowing(calls + connections) && calls + connections > (_hasRisenLong ? FewCalls : UsualCalls))
            IsOverloaded = longestWait >= LongWait || connections >= ManyConnections;
        _ticks = 0;
        _hasStalled = false;
        _hasRefused = false;
    }

    /// <summary>A burst rises once, and an overload again and again.</summary>
    private bool KeepsGrowing(int calls)
    {
        var step = Math.Max(Noise, _calls / 8);
        _checksOfRise = _rises == 0 ? 0 : _checksOfRise + 1;
        _checksSinceRise++;
        if (_hasStalled || calls <= _calls - step)
        {
            _rises = 0;
            _calls = calls;
        }
        else if (calls >= _calls + step)
        {
            _rises++;
            _checksSinceRise = 0;
            _hasRisenLong = _checksOfRise >= ChecksOfLongRise;
            _calls = calls;
        }

        return _rises >= Rises;
    }

    /// <summary>
    /// An overload lasts while its backlog shrinks, so that new calls need not wait behind that. It must end if the
    /// number of calls is steady, because a fixed number of callers would never let the oldest calls have their turn.
    /// </summary>
    private void CheckEnd(int calls)
    {
        IsOverloaded = _hasRefused || Math.Abs(calls - _calls) >= Math.Max(Noise, _calls / 128);
        _rises = 0;
        _calls = calls;
    }
}
