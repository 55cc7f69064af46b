namespace GrainDb.Engine.Keys;

/// <summary>Deliberate errors of <see cref="UniqueBarrier"/>, which the tests must detect.</summary>
internal static class BarrierFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A verification begins although some nodes may not have read the registration.
        NodesUntold = new(),
        // A verification does not wait for the transactions that were prepared before the registration.
        IntentsIgnored = new();
}
