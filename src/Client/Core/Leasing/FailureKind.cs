namespace GrainDb.Client.Core.Leasing;

/// <summary>What leases and locks distinguish in an exception.</summary>
internal enum FailureKind
{
    /// <summary>Waiting does not help.</summary>
    Final,

    /// <summary>The database did not answer, or cannot serve now.</summary>
    Temporary,

    LeaseEnded,

    /// <summary>A key does not have the version that a call needs.</summary>
    VersionMismatch,

    /// <summary>The changes that a watch asks for are no longer stored.</summary>
    CursorCompacted,
}

internal static class FailureKinds
{
    /// <summary>Says what an exception of any call means. Once the backend is closed, nothing is temporary.</summary>
    public static FailureKind Classify(this ILeaseBackend backend, Exception exception) =>
        (exception as GrainDbException)?.Failure switch
        {
            { Code: Failure.LeaseEnded } => FailureKind.LeaseEnded,
            { Code: Failure.VersionMismatch, Outcome: Outcome.NotApplied } => FailureKind.VersionMismatch,
            { Code: Failure.CursorCompacted } => FailureKind.CursorCompacted,
            _ when backend.Closed.IsCancellationRequested => FailureKind.Final,
            { IsTemporary: true } or { Outcome: Outcome.Unknown } => FailureKind.Temporary,
            _ => FailureKind.Final,
        };
}
