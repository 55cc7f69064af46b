namespace GrainDb.Engine.Storage;

/// <summary>Deliberate errors of a node's storage. See <c>DeliberateError</c>.</summary>
internal static class StorageFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A listed replica whose files are missing is opened as an empty one.
        OpenMissingAsEmpty = new(),
        // A replica that fails while a job fills it is not opened again.
        OverlookFailure = new(),
        // A process takes each directory with the node's identity for its own, also an older copy.
        TrustAnyCopy = new(),
        // A replica goes on with what remains of its damaged log, and keeps its vote.
        SalvageWithVote = new(),
        // The manifest gets its name before its bytes are durable.
        RenameBeforeSync = new();
}
