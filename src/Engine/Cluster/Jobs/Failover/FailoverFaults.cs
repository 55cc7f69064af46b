namespace GrainDb.Engine.Jobs.Failover;

/// <summary>Deliberate errors of forced failovers. See <c>DeliberateError</c>.</summary>
internal static class FailoverFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
    // The timestamp of a cut lies above an undecided intent.
    CutAboveIntent = new();
}
