using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>
/// Says when a range is woken for voters that lack records: at once for each of their silos, then after pauses that
/// double. A pause counts from the leader's end, so a voter that takes nothing, as on a full disk, does not keep its
/// range in memory. Not thread-safe.
/// </summary>
internal sealed class CatchUpPauses(TimeProvider time)
{
    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(5);

    private readonly Dictionary<RangeId, Pause> _pauses = [];

    /// <summary>Whether to wake a range that has no leader now.</summary>
    /// <param name="silos">Names the running silos of the voters that lack records.</param>
    public bool TryBegin(RangeId range, string silos)
    {
        var length = Shortest;
        if (_pauses.TryGetValue(range, out var last) && last.Silos == silos)
        {
            if (time.GetElapsedTime(last.Since) < last.Length)
                return false;
            length = last.Length * 2 < Longest ? last.Length * 2 : Longest;
        }

        _pauses[range] = new Pause(silos, time.GetTimestamp(), length);
        return true;
    }

    /// <summary>Begins the pause of each range that is led anew, and forgets the others that need no wake.</summary>
    public void Review(Func<RangeId, bool> isLed, Func<RangeId, bool> lacksRecords)
    {
        foreach (var (range, pause) in _pauses.ToList())
        {
            if (isLed(range))
                _pauses[range] = pause with { Since = time.GetTimestamp() };
            else if (!lacksRecords(range))
                _pauses.Remove(range);
        }
    }

    private sealed record Pause(string Silos, long Since, TimeSpan Length);
}
