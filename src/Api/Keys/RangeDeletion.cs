using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Api.Keys;

/// <summary>What HTTP and a silo check before they delete the keys of an interval.</summary>
internal static class RangeDeletion
{
    /// <summary>Refuses what a variable that was left empty makes of a prefix or an end.</summary>
    /// <param name="interval">The keys.</param>
    /// <param name="hasEmptyEnd">Whether the caller gave an end, but an empty one, which a scan takes for none.</param>
    /// <param name="all">How a caller names all keys; null if this one has done so.</param>
    /// <exception cref="GrainDbException">The interval can be a mistake.</exception>
    public static void RefuseMistakes(ScanQuery interval, bool hasEmptyEnd, string? all)
    {
        if (hasEmptyEnd)
            throw BadInput.Request("The end is empty. Leave it out to delete up to the last key of the keyspace.");
        if (all is not null && interval.Start.IsEmpty && interval.End is null)
            throw BadInput.Request($"This would delete all keys of the keyspace. Name a prefix or bounds, or {all}.");
    }
}
