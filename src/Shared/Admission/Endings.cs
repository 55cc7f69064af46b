namespace GrainDb.Shared.Admission;

/// <summary>What the end of a call says about the load.</summary>
internal enum Ending
{
    /// <summary>Nothing: it was cancelled, or has waited in vain for an index, a leader, a region or room.</summary>
    Inconclusive,

    /// <summary>It has gone the whole way, even if it has found no key, or its condition was not met.</summary>
    Succeeded,

    /// <summary>Its duration counts, but is not the usual one, because a refusal can skip most of the way.</summary>
    Failed,

    /// <summary>It was refused for overload, so it counts as late however soon that came.</summary>
    Overloaded,
}

/// <summary>The table by which nodes and clients judge a response.</summary>
internal static class Endings
{
    /// <param name="errorCode">As in a problem document; null for a success.</param>
    public static Ending Of(string? errorCode) =>
        errorCode switch
        {
            null or "key_not_found" or "version_mismatch" => Ending.Succeeded,
            "overloaded" => Ending.Overloaded,
            "index_not_ready"
            or "unavailable"
            or "range_moved"
            or "region_unreachable"
            or "memory_full"
            or "outcome_unknown"
            or "level_not_reached" => Ending.Inconclusive,
            _ => Ending.Failed,
        };
}
