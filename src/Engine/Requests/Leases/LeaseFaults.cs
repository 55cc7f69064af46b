namespace GrainDb.Engine.Leases;

/// <summary>Deliberate errors of leases. See <c>DeliberateError</c>.</summary>
internal static class LeaseFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // The time of an outage counts against the leases.
        NoGrace = new(),
        // The reaper ends a lease although it was renewed since the reaper last saw it.
        EndWithoutVersion = new(),
        // A key is deleted although it was written again without the lease.
        DeleteWithoutVersion = new(),
        // The rows go although a key could not be deleted.
        RemoveRowsEarly = new(),
        // A new reaper ignores the leases that have ended and still have keys.
        ForgetEnded = new(),
        // A new reaper counts every age from zero.
        ForgetAges = new(),
        // Only the first leader of a range of leases gets a reaper.
        FirstLeaderReaps = new(),
        // A put does not check at its commit that the lease is still what it has read.
        PutUnchecked = new();
}
