using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine;

/// <summary>
/// An allocation failed. That says nothing about the files. But a record may be half applied, so the replica gives up
/// its state and is opened again, with its log, its vote and its id.
/// </summary>
internal static class OutOfMemory
{
    /// <summary>Why such a replica is not usable. A constant, because no memory may be left for a text.</summary>
    public const string Reason = "the node ran out of memory";

    private static long _swallowed;

    /// <summary>
    /// Counts a failed allocation of which nobody can be told: there is no caller, and no memory for a log entry.
    /// </summary>
    public static void CountSwallowed() => Interlocked.Increment(ref _swallowed);

    /// <summary>Returns how many this process has counted since the last call. The caller must report them.</summary>
    public static long TakeSwallowed() => Interlocked.Exchange(ref _swallowed, 0);

    /// <summary>Whether a failed allocation is this exception, or has caused it.</summary>
    public static bool IsCause(Exception? exception)
    {
        while (exception is not (null or OutOfMemoryException))
            exception = exception.InnerException;
        return exception is not null;
    }

    /// <summary>The answer to a request of which such a replica has certainly sent nothing.</summary>
    public static Failure Refusal(RangeId range, string node) =>
        Failure.NotApplied(
            ErrorCode.Unavailable,
            $"node {node} ran out of memory, and opens range {range} again from its files; "
                + "if this repeats, give the node more memory"
        );

    /// <summary>For a caller that meets a state which was given up.</summary>
    internal static InsufficientMemoryException NewException() => new(Reason);
}
