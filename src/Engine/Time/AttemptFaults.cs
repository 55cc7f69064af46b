namespace GrainDb.Engine.Time;

/// <summary>Deliberate errors in the handling of late and repeated attempts, which the tests must detect.</summary>
internal static class AttemptFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A leader or an eventual replica carries out an attempt whose time is over.
        IgnoreNotAfter = new(),
        // A repetition is taken for a new request although the keyspace of its idempotency key was deleted.
        ForgetDeletedKeyspace = new(),
        // A node of a region without replicas lets any region carry out a repeated increment.
        RepeatInAnyRegion = new();
}
