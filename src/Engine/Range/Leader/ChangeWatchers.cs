using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The requests that wait for a change in a range. Only changes of its own keys wake a watcher, and it misses none:
/// when versions become complete, they are compared once with the keys of each watcher. Guarded by the replica's gate,
/// except for the tasks of the watchers.
/// </summary>
internal sealed class ChangeWatchers
{
    /// <summary>The most waiting requests. Each commit is compared with all of them.</summary>
    public const int MaxWatchers = 1024;

    private readonly HashSet<Watcher> _watchers = [];

    /// <summary>
    /// A waiting request. Its task completes when the request must look again. The result says whether it may wait once
    /// more.
    /// </summary>
    internal sealed class Watcher(ChangeInterval interval, Timestamp seen, Timestamp atLeast, long until)
        : TaskCompletionSource<bool>
    {
        public ChangeInterval Interval { get; } = interval;

        /// <summary>The request knows all commits of its interval up to this timestamp.</summary>
        public Timestamp Seen { get; set; } = seen;

        /// <summary>The same for expiries. Ticks look for those, so that they cost a commit nothing.</summary>
        public Timestamp SeenExpiries { get; set; } = seen;

        /// <summary>
        /// If the range is complete up to this timestamp, the request gets an answer even without changes.
        /// </summary>
        public Timestamp AtLeast { get; } = atLeast;

        /// <summary>The end of the waiting, by the monotonic clock.</summary>
        public long Until { get; } = until;
    }

    public int Count => _watchers.Count;

    public bool TryAdd(Watcher watcher) => _watchers.Count < MaxWatchers && _watchers.Add(watcher);

    public void Remove(Watcher watcher) => _watchers.Remove(watcher);

    /// <summary>Removes and returns the watchers that must look again.</summary>
    /// <param name="store">The range's versions.</param>
    /// <param name="resolved">The timestamp up to which they are complete.</param>
    public List<Watcher>? TakeConcerned(VersionStore store, Timestamp resolved)
    {
        List<Watcher>? concerned = null;
        foreach (var watcher in _watchers)
        {
            if (watcher.AtLeast <= resolved || IsConcerned(store, watcher, resolved))
                (concerned ??= []).Add(watcher);
            else
                watcher.Seen = Timestamp.Later(watcher.Seen, resolved);
        }

        return Take(concerned);
    }

    /// <summary>Removes and returns the watchers of which a key may have expired.</summary>
    /// <param name="store">The range's versions.</param>
    /// <param name="resolved">The timestamp up to which they are complete.</param>
    public List<Watcher>? TakeExpired(VersionStore store, Timestamp resolved)
    {
        List<Watcher>? concerned = null;
        foreach (var watcher in _watchers)
        {
            if (resolved <= watcher.SeenExpiries)
                continue;
            if (watcher.Interval.MayHaveExpiry(store, watcher.SeenExpiries, resolved))
                (concerned ??= []).Add(watcher);
            else
                watcher.SeenExpiries = resolved;
        }

        return Take(concerned);
    }

    /// <summary>Removes and returns the watchers whose time is up.</summary>
    public List<Watcher>? TakeOverdue(long now)
    {
        List<Watcher>? overdue = null;
        foreach (var watcher in _watchers)
        {
            if (watcher.Until <= now)
                (overdue ??= []).Add(watcher);
        }

        return Take(overdue);
    }

    public List<Watcher>? TakeAll() => _watchers.Count == 0 ? null : Take([.. _watchers]);

    // Versions below the GC threshold cannot be compared any more. The request learns this when it looks again.
    private static bool IsConcerned(VersionStore store, Watcher watcher, Timestamp resolved) =>
        resolved > watcher.Seen
        && (!store.CanReadAt(watcher.Seen) || watcher.Interval.MayHaveChange(store, watcher.Seen, resolved));

    private List<Watcher>? Take(List<Watcher>? some)
    {
        foreach (var watcher in some ?? [])
            _watchers.Remove(watcher);
        return some;
    }
}
