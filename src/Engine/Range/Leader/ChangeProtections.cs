using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Protects the versions that connected feeds have not delivered yet from garbage collection. A protection ends unless
/// the feed renews it with its next request. None delays garbage collection for longer than <see cref="MaxHeldBack"/>:
/// a slower reader is told that its position no longer exists. Protections are lost with the leader. The feed's next
/// request to the new leader restores them before that one collects anything. Guarded by the replica's gate.
/// </summary>
internal sealed class ChangeProtections(TimeProvider time)
{
    /// <summary>The most feeds with a protection of their own. Further feeds share one.</summary>
    public const int MaxProtections = 4096;

    /// <summary>How long a protection lasts without a renewal. Feeds renew much more often.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    /// <summary>The most by which a protection can lower the threshold that the retention allows.</summary>
    public static readonly TimeSpan MaxHeldBack = TimeSpan.FromMinutes(15);

    private readonly Dictionary<Guid, (Timestamp Hold, long RenewedAt)> _protections = [];
    private readonly ReadProtection _shared = new(time);

    public void Renew(Guid feed, Timestamp hold)
    {
        if (feed == Guid.Empty)
            return;
        if (_protections.Count >= MaxProtections && !_protections.ContainsKey(feed))
        {
            RemoveLapsed();
            if (_protections.Count >= MaxProtections)
            {
                _shared.Note(hold);
                return;
            }
        }

        _protections[feed] = (hold, time.GetTimestamp());
    }

    /// <summary>Returns the highest threshold that the protections allow now.</summary>
    public Timestamp Bound(Timestamp wanted)
    {
        RemoveLapsed();
        var bound = _shared.Oldest is { } shared && shared < wanted ? shared : wanted;
        foreach (var (hold, _) in _protections.Values)
            bound = hold < bound ? hold : bound;
        return Timestamp.Later(bound, wanted.Add(-MaxHeldBack));
    }

    private void RemoveLapsed()
    {
        var now = time.GetTimestamp();
        foreach (var (feed, protection) in _protections)
        {
            if (time.GetElapsedTime(protection.RenewedAt, now) >= Lifetime)
                _protections.Remove(feed);
        }
    }
}
