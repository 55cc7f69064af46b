namespace GrainDb.Engine.Routing;

/// <summary>Deliberate errors of envelopes. See <c>DeliberateError</c>.</summary>
internal static class MailFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
    // Each process begins with the same ticket, and so accepts the answers to an earlier one.
    AcceptOldTickets = new();
}
