namespace GrainDb.Engine.State;

/// <summary>Deliberate errors of the memory of idempotency keys. See <c>DeliberateError</c>.</summary>
internal static class IdempotencyFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A full memory takes every new key, and forgets the oldest ones although they are guaranteed.
        ForgetOldest = new(),
        // A request whose answer was dropped counts as new.
        ForgetWithAnswer = new();
}
