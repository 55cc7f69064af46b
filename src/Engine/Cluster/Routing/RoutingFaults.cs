namespace GrainDb.Engine.Routing;

/// <summary>Deliberate errors on the way of a request and of its outcome. See <c>DeliberateError</c>.</summary>
internal static class RoutingFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A write whose attempt got no answer is repeated without its id.
        RepeatWithoutId = new(),
        // A feed goes on in only one half of a range that was split.
        FollowOneHalf = new(),
        // A node without a view of the catalog takes all ranges for asked about a transaction.
        AssumeAllAsked = new(),
        // The search for a transaction does not read the catalog again after the ranges have answered.
        SearchOldRanges = new(),
        // A range's answer that a transaction has expired also holds for an attempt that got no answer.
        TrustExpiry = new(),
        // A transaction goes on after a failover, although it may have read a lost write.
        IgnoreFailover = new();
}
