using System.Diagnostics;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Grants claims: advisory locks on hashes of keys. A claim gets all its keys at once, so there is no deadlock. No
/// range validates by claims, so one that is lost or granted twice costs only a conflict. The oldest waiter whose keys
/// admit it (<see cref="ClaimLine"/>) is usually next. Volatile and thread-safe.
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
    public static readonly TimeSpan StallingHold = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan SweepInterval = ClaimLine.SlowHold;

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, ClaimLine> _lines = [];
    private readonly Dictionary<TransactionId, ClaimTicket> _claims = [];
    private readonly long _created = time.GetTimestamp();
    private Timestamp _clock;
    private long _arrivals;
    private bool _isSweeping;

    /// <summary>The time of the present call or sweep, since the queue was created.</summary>
    private TimeSpan _now;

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
        var continuing = new List<ClaimTicket>();
        lock (_gate)
        {
            (_clock, _now) = (Timestamp.Later(_clock, request.Clock), time.GetElapsedTime(_created));
            if (_claims.TryGetValue(request.Id, out var claim))
            {
                Remove(claim, continuing);
                var waiters = claim.Keys.SelectMany(key => key.Line.Waiters).Select(waiter => waiter.Ticket);
                if (claim is { Holds: true, HasJumped: false } && !TransactionFaults.OldestFirst)
                    GrantOutOfTurn(waiters, request.IsAbandoned, continuing);
                Grant(waiters, continuing);
            }
        }

        Wake(continuing);
        return new(new ClaimResult());
    }

    private ValueTask<ClaimResult> EnterAsync(RangeClaim request)
    {
        lock (_gate)
        {
            _now = time.GetElapsedTime(_created);
            if (!_claims.TryGetValue(request.Id, out var claim) && HasRoomFor(request))
            {
                var keys = Array.ConvertAll(request.Keys, key => (LineOf(key.Hash), key.IsShared));
                _claims[request.Id] = claim = new(request, keys, _arrivals++, _now);
                foreach (var (line, isShared) in keys)
                    line.Enter(claim, isShared, _now);
                TryGrant(claim);
            }

            if (!_isSweeping)
                SweepAsync().Abandon();
            return claim is { Holds: false }
                ? new(claim.Task)
                : new(new ClaimResult { Clock = _clock, IsDenied = claim is null });
        }
    }

    private bool HasRoomFor(RangeClaim request) =>
        _claims.Count < MaxClaims
        && !Array.Exists(request.Keys, key => _lines.GetValueOrDefault(key.Hash)?.Waiters.Count >= MaxWaitersOfKey);

    private ClaimLine LineOf(ulong hash) => _lines.GetValueOrDefault(hash) ?? (_lines[hash] = new(hash));

    private void Grant(IEnumerable<ClaimTicket> waiters, List<ClaimTicket> continuing)
    {
        foreach (var waiter in waiters.Where(IsAdmitted).OrderBy(waiter => waiter.Arrival).ToList())
        {
            if (TryGrant(waiter))
                continuing.Add(waiter);
        }
    }

    /// <summary>
    /// Two kinds of waiters go first, but never twice in a row, so that the oldest still get every second turn.
    /// <para>
    /// One that holds busy keys in another queue would pass the length of this queue on to their users.
    /// </para>
    /// <para>
    /// When callers come faster than a key serves them, the oldest waiter is always about to be cancelled, and nobody
    /// would commit. So a holder that has given up is followed by the newest waiter, which has most time left.
    /// </para>
    /// </summary>
    private void GrantOutOfTurn(IEnumerable<ClaimTicket> waiters, bool followsAbandoned, List<ClaimTicket> continuing)
    {
        var next = waiters.Where(waiter => waiter.HoldsOthers && IsAdmitted(waiter)).MinBy(waiter => waiter.Arrival)
            ?? (followsAbandoned ? waiters.Where(IsAdmitted).MaxBy(waiter => waiter.Arrival) : null);
        if (next is null)
            return;
        next.HasJumped = true;
        Hold(next);
        continuing.Add(next);
    }

    private bool IsAdmitted(ClaimTicket claim)
    {
        foreach (var (line, isShared) in claim.Keys)
        {
            if (!line.Admits(claim, isShared, _now))
                return false;
        }

        return !claim.Holds;
    }

    private bool TryGrant(ClaimTicket claim)
    {
        if (
            !IsAdmitted(claim)
            || EarlierRivalsOf(claim).Any(rival => rival.Overtakes >= MaxOvertakes && !IsStalled(rival))
        )
            return false;
        foreach (var rival in EarlierRivalsOf(claim))
            rival.Overtakes++;
        Hold(claim);
        return true;
    }

    private void Hold(ClaimTicket claim)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread && IsAdmitted(claim));
        claim.GrantedAt = _now;
        foreach (var (line, isShared) in claim.Keys)
            line.Grant(claim, isShared);
    }

    private static IEnumerable<ClaimTicket> EarlierRivalsOf(ClaimTicket claim)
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

    private bool IsStalled(ClaimTicket waiter) =>
        Array.Exists(waiter.Keys, key =>
            key.Line.IsReservedAgainst(waiter)
            || (!key.Line.Admits(waiter, key.IsShared, _now) && key.Line.HeldFor(_now) >= StallingHold)
        );

    private void Remove(ClaimTicket claim, List<ClaimTicket> continuing)
    {
        _claims.Remove(claim.Id);
        continuing.Add(claim);
        foreach (var (line, isShared) in claim.Keys)
        {
            line.Leave(claim, isShared, _now);
            if (line.IsUnused)
                _lines.Remove(line.Hash);
        }
    }

    /// <summary>Call it without the gate.</summary>
    private void Wake(List<ClaimTicket> continuing)
    {
        ClaimResult granted;
        lock (_gate)
            granted = new() { Clock = _clock, HasWaited = true };
        foreach (var claim in continuing)
            claim.TrySetResult(claim.Holds ? granted : granted with { IsDenied = true });
    }

    /// <summary>Runs while there are lines. A leader's own ticks are rare while it logs nothing.</summary>
    private async Task SweepAsync()
    {
        var pause = Task.Delay(SweepInterval, time);
        _isSweeping = true;
        await pause;
        var continuing = new List<ClaimTicket>();
        lock (_gate)
        {
            (_isSweeping, _now) = (false, time.GetElapsedTime(_created));
            foreach (var claim in _claims.Values.Where(IsOver).ToList())
                Remove(claim, continuing);
            foreach (var line in _lines.Values)
            {
                line.EndIdleReservation(_now);
                if (line.IsUnused)
                    _lines.Remove(line.Hash);
            }

            Grant(_claims.Values, continuing);
            if (_lines.Count > 0)
                SweepAsync().Abandon();
        }

        Wake(continuing);
    }

    private bool IsOver(ClaimTicket claim) =>
        hasEnded()
        || (
            claim.GrantedAt is { } since
                ? _now - since >= LongestHold && !TransactionFaults.NeverLapse
                : _now - claim.EnteredAt >= LongestWait
        );
}
