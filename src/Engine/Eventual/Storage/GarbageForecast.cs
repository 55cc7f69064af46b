using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>Tells when a round of forgetting will have work in a replica, if nothing is written any more.</summary>
internal static class GarbageForecast
{
    /// <summary>
    /// Returns a time by which much is deleted or expired; null if there is none. A single early key must not wake a
    /// replica again and again, and a single late one must not keep all others. Blocks.
    /// </summary>
    public static Timestamp? Of(EventualStore store) => new[] { InMemory(store), InRuns(store) }.Min();

    /// <summary>The time by which half of the bytes of the mortal keys are dead.</summary>
    private static Timestamp? InMemory(EventualStore store)
    {
        var mortal = store
            .Dead(Timestamp.Max, after: null, inRuns: false)
            .Select(pair => (pair.Value.DeadFrom, Bytes: (long)pair.Key.Length + pair.Value.Encoded.Length))
            .OrderBy(key => key.DeadFrom.Value)
            .ToList();
        var left = mortal.Sum(key => key.Bytes) / 2;
        foreach (var (deadFrom, bytes) in mortal)
        {
            left -= bytes;
            if (left <= 0)
                return deadFrom;
        }

        return null;
    }

    /// <summary>That time has passed if keys are forgotten, and no merge has removed their states yet.</summary>
    private static Timestamp? InRuns(EventualStore store)
    {
        using var runs = store.OpenRuns();
        return runs is null ? null : VersionSamples.FindGarbageThreshold(runs, Timestamp.Max);
    }
}
