using GrainDb.Engine.State;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The holders and waiters of one key in a <see cref="KeyQueue"/>. Requires the queue's gate.
/// <para>
/// Equal turns would give nearly all of a key's time to its slowest callers, although these would hardly ever commit
/// without claims. So after a slow hold for which a quick claim had to wait, the key is reserved for quick claims for
/// four times as long. Slow callers together then have a fifth of the time that quick ones want.
/// </para>
/// </summary>
internal sealed class ClaimLine(ulong hash)
{
    /// <summary>A shorter hold is not slow, since a pause of the collector or a slow flush can take as long.</summary>
    public static readonly TimeSpan SlowHold = TimeSpan.FromMilliseconds(25);

    /// <summary>A claim is quick beside a hold that is so many times as long as its last attempt.</summary>
    private const int QuickFactor = 4;

    private const int ReservedFactor = 4;

    private (TimeSpan SlowHold, TimeSpan Until)? _reservation;
    private TimeSpan _freeSince;
    private bool _isShared;

    public ulong Hash => hash;

    /// <summary>The oldest is first.</summary>
    public List<ClaimTicket> Holders { get; } = [];

    /// <summary>In the order of their arrival.</summary>
    public List<(ClaimTicket Ticket, bool IsShared)> Waiters { get; } = [];

    /// <summary>A reservation outlasts the claims, because a quick caller makes none while it is alone.</summary>
    public bool IsUnused => Holders.Count + Waiters.Count == 0 && _reservation is null;

    public void Enter(ClaimTicket claim, bool isShared, TimeSpan now)
    {
        if (Holders.Count + Waiters.Count == 0)
            _freeSince = now; // quick callers give way from now on, and so show whether they are still there
        Waiters.Add((claim, isShared));
    }

    /// <summary>A reader does not join slow readers while a writer waits, or their hold might never end.</summary>
    public bool Admits(ClaimTicket claim, bool isShared, TimeSpan now) =>
        !IsReservedAgainst(claim)
        && (
            Holders.Count == 0
            || (isShared && _isShared && (HeldFor(now) < SlowHold || Waiters.TrueForAll(waiter => waiter.IsShared)))
        );

    public bool IsReservedAgainst(ClaimTicket claim) => _reservation is var (hold, _) && !IsQuick(claim, hold);

    /// <summary>How long its oldest holder has held it; zero if it is free.</summary>
    public TimeSpan HeldFor(TimeSpan now) => Holders is [{ GrantedAt: { } since }, ..] ? now - since : TimeSpan.Zero;

    public void Grant(ClaimTicket claim, bool isShared)
    {
        Waiters.Remove((claim, isShared));
        Holders.Add(claim);
        _isShared = isShared;
    }

    public void Leave(ClaimTicket claim, bool isShared, TimeSpan now)
    {
        if (claim.GrantedAt is not { } since)
        {
            Waiters.Remove((claim, isShared));
            return;
        }

        Holders.Remove(claim);
        if (Holders.Count > 0)
            return;
        _freeSince = now;
        var hold = now - since;
        if (_reservation is var (slowHold, until))
        {
            // A claim without a last attempt passes for quick. If it was not, it must not keep others out.
            if (now >= until || hold > slowHold / 2)
                _reservation = null;
        }
        else if (hold >= SlowHold && Waiters.Exists(waiter => IsQuick(waiter.Ticket, hold)))
        {
            _reservation = (hold, now + (ReservedFactor * hold));
        }
    }

    /// <summary>Ends the reservation of a free key if its time is over, or if quick claims no longer use it.</summary>
    public void EndIdleReservation(TimeSpan now)
    {
        if (Holders.Count == 0 && (now >= _reservation?.Until || (Waiters.Count > 0 && now - _freeSince >= SlowHold)))
            _reservation = null;
    }

    private static bool IsQuick(ClaimTicket claim, TimeSpan hold) =>
        claim.LastDuration * QuickFactor <= hold || TransactionFaults.EqualTurns;
}
