using GrainDb.Engine.Time;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// Remembers the heirs that were not elected. A node can take records and still lose every election, for example if its
/// own connections are blocked. A leader that hands over to it again and again leaves the range without a leader nearly
/// all the time.
/// </summary>
internal sealed class FailedHeirs(TimeProvider time)
{
    private static readonly Backoff Pauses = new(TimeSpan.FromSeconds(5), TimeSpan.FromMinutes(2));

    private readonly Lock _gate = new();
    private readonly Dictionary<(RangeId Range, string Heir), (int Count, long At)> _failed = [];

    /// <summary>Notes that an heir has won its election, or has not won it yet.</summary>
    public void Note(RangeId range, string heir, bool isElected)
    {
        lock (_gate)
        {
            foreach (var (old, _) in _failed.Where(failed => time.GetElapsedTime(failed.Value.At) > 2 * Pauses.Longest))
                _failed.Remove(old);
            if (isElected)
                _failed.Remove((range, heir));
            else
                _failed[(range, heir)] = (_failed.GetValueOrDefault((range, heir)).Count + 1, time.GetTimestamp());
        }
    }

    /// <summary>Whether it is too soon for another handover to this heir.</summary>
    public bool MustWait(RangeId range, string heir)
    {
        lock (_gate)
            return _failed.TryGetValue((range, heir), out var failed)
                && time.GetElapsedTime(failed.At) < Pauses.After(failed.Count);
    }
}
