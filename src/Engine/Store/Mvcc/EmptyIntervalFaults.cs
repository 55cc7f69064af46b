namespace GrainDb.Engine.Mvcc;

/// <summary>Deliberate errors of <see cref="EmptyIntervals"/>. See <c>DeliberateError</c>.</summary>
internal static class EmptyIntervalFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A snapshot skips an interval that was found empty at a later one.
        SkipAtOlderSnapshot = new(),
        // A key that is written stays in its interval.
        IgnoreWrites = new(),
        // A scan outside the lock teaches what it has seen, although keys were written behind it.
        IgnoreWritesDuringScan = new();
}
