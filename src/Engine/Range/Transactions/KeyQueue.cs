using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Grants claims: advisory locks on hashes of keys. A claim gets all its keys at once, so there is no deadlock. No
/// range validates by claims, so one that is lost or granted twice costs only a conflict. Volatile and thread-safe.
/// </summary>
/// <param name="time">Source of durations.</param>
/// <param name="hasEnded">Whether releases go to another leader now. All waiters then continue.</param>
internal sealed class KeyQueue(TimeProvider time, Func<bool> hasEnded)
{
    /// <summary>A waiter that was overtaken so often blocks later ones.</summary>
    public const int MaxOvertakes = 32;

    /// <summary>Further transactions go on without a claim.</summary>
    public const int MaxClaims = 10_000;

    /// <summary>The same for one key. More would not get their turn in time.</summary>
    public const int MaxWaitersOfKey = 1_000;

    /// <summary>After this time a claim lapses, because its holder may be dead.</summary>
    public static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(1);

    /// <summary>After this time a waiter continues without its claim.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(2);

    /// <summary>Who waits for an older holder blocks nobody, or that holder would delay keys of others.</summary>
    private static readonly TimeSpan SlowHold = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, Line> _lines = [];
    private readonly Dictionary<TransactionId, Ticket> _claims = [];
    private Timestamp _clock;
    private long _arrivals;
    private bool _isSweeping;

    /// <summary>The number of holders and waiters.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
                return _claims.Count;
        }
    }

    public ValueTask<ClaimResult> AnswerAsync(RangeClaim request)
    {
        if (request.Keys.Length > 0)
            return EnterAsync(request);
        var continuing = new List<Ticket>();
        lock (_gate)
        {
            _clock = Timestamp.Later(_clock, request.Clock);
            if (_claims.TryGetValue(request.Id, out var claim))
            {
                Remove(claim, continuing);
                Grant(claim.Keys.SelectMany(key => key.Line.Waiters).Select(waiter => waiter.Ticket), continuing);
            }
        }

        Wake(continuing);
        return new(new ClaimResult());
    }

    private ValueTask<ClaimResult> EnterAsync(RangeClaim request)
    {
        lock (_gate)
        {
            if (!_claims.TryGetValue(request.Id, out var claim) && HasRoomFor(request))
            {
                var keys = Array.ConvertAll(request.Keys, key => (LineOf(key.Hash), key.IsShared));
                _claims[request.Id] = claim = new(request.Id, keys, _arrivals++) { Since = time.GetTimestamp() };
                foreach (var (line, isShared) in keys)
                    line.Waiters.Add((claim, isShared));
                TryGrant(claim);
            }

            if (!_isSweeping)
                SweepAsync().Abandon();
            return claim is { Holds: false } ? new(claim.Task) : new(new ClaimResult { Clock = _clock });
        }
    }

    private bool HasRoomFor(RangeClaim request) =>
        _claims.Count < MaxClaims
        && !Array.Exists(request.Keys, key => _lines.GetValueOrDefault(key.Hash)?.Waiters.Count >= MaxWaitersOfKey);

    private Line LineOf(ulong hash) => _lines.GetValueOrDefault(hash) ?? (_lines[hash] = new(hash));

    private void Grant(IEnumerable<Ticket> waiters, List<Ticket> continuing)
    {
        foreach (var waiter in waiters.Where(IsGrantable).OrderBy(waiter => waiter.Arrival).ToList())
        {
            if (TryGrant(waiter))
                continuing.Add(waiter);
        }
    }

    private static bool IsGrantable(Ticket claim) =>
        !claim.Holds && Array.TrueForAll(claim.Keys, static key => key.Line.Admits(key.IsShared));

    private bool TryGrant(Ticket claim)
    {
        if (
            !IsGrantable(claim)
            || EarlierRivalsOf(claim).Any(rival => rival.Overtakes >= MaxOvertakes && !IsStalled(rival))
        )
            return false;
        foreach (var rival in EarlierRivalsOf(claim))
            rival.Overtakes++;
        (claim.Holds, claim.Since) = (true, time.GetTimestamp());
        foreach (var (line, isShared) in claim.Keys)
        {
            line.Waiters.Remove((claim, isShared));
            line.Holders.Add(claim);
            line.IsShared = isShared;
        }

        return true;
    }

    private static IEnumerable<Ticket> EarlierRivalsOf(Ticket claim)
    {
        foreach (var (line, isShared) in claim.Keys)
        {
            for (var i = 0; i < line.Waiters.Count && line.Waiters[i].Ticket != claim; i++)
            {
                if (!isShared || !line.Waiters[i].IsShared)
                    yield return line.Waiters[i].Ticket;
            }
        }
    }

    private bool IsStalled(Ticket waiter) =>
        Array.Exists(waiter.Keys, key =>
            !key.Line.Admits(key.IsShared) && time.GetElapsedTime(key.Line.Holders[0].Since) >= SlowHold
        );

    private void Remove(Ticket claim, List<Ticket> continuing)
    {
        _claims.Remove(claim.Id);
        continuing.Add(claim);
        foreach (var (line, isShared) in claim.Keys)
        {
            if (claim.Holds)
                line.Holders.Remove(claim);
            else
                line.Waiters.Remove((claim, isShared));
            if (line.Holders.Count + line.Waiters.Count == 0)
                _lines.Remove(line.Hash);
        }
    }

    /// <summary>Call it without the gate.</summary>
    private void Wake(List<Ticket> continuing)
    {
        ClaimResult result;
        lock (_gate)
            result = new() { Clock = _clock, HasWaited = true };
        foreach (var claim in continuing)
            claim.TrySetResult(result);
    }

    /// <summary>Runs while there are claims. A leader's own ticks are rare while it logs nothing.</summary>
    private async Task SweepAsync()
    {
        var pause = Task.Delay(SweepInterval, time);
        _isSweeping = true;
        await pause;
        var continuing = new List<Ticket>();
        lock (_gate)
        {
            _isSweeping = false;
            foreach (var claim in _claims.Values.Where(IsOver).ToList())
                Remove(claim, continuing);
            Grant(_claims.Values, continuing);
            if (_claims.Count > 0)
                SweepAsync().Abandon();
        }

        Wake(continuing);
    }

    private bool IsOver(Ticket claim) =>
        hasEnded()
        || (
            time.GetElapsedTime(claim.Since) >= (claim.Holds ? LongestHold : LongestWait)
            && !(claim.Holds && TransactionFaults.NeverLapse)
        );

    /// <summary>The claims of one key, each list with the oldest first.</summary>
    private sealed class Line(ulong hash)
    {
        public ulong Hash => hash;
        public List<Ticket> Holders { get; } = [];
        public List<(Ticket Ticket, bool IsShared)> Waiters { get; } = [];
        public bool IsShared { get; set; }

        public bool Admits(bool isShared) => Holders.Count == 0 || (isShared && IsShared);
    }

    private sealed class Ticket(TransactionId id, (Line Line, bool IsShared)[] keys, long arrival)
        : TaskCompletionSource<ClaimResult>
    {
        public TransactionId Id => id;
        public (Line Line, bool IsShared)[] Keys => keys;
        public long Arrival => arrival;
        public bool Holds { get; set; }

        /// <summary>When it began to wait, or to hold.</summary>
        public long Since { get; set; }
        public int Overtakes { get; set; }
    }
}
