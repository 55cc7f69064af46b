using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Limits the memory for the writes that a node's open transactions keep until their commits. A transaction that is
/// alone always fits. Thread-safe.
/// </summary>
/// <param name="bytes">The limit.</param>
internal sealed class WriteRoom(long bytes)
{
    private readonly Lock _gate = new();
    private long _taken;

    /// <summary>Changes what one transaction holds. Less is never refused.</summary>
    /// <param name="held">Its bytes so far.</param>
    /// <param name="wanted">Its bytes from now on.</param>
    /// <param name="isCommitting">Whether a commit has brought the bytes. Its request holds them anyway.</param>
    /// <returns>Null if there is room, otherwise the refusal.</returns>
    internal Failure? Change(long held, long wanted, bool isCommitting = false)
    {
        lock (_gate)
        {
            var others = _taken - held;
            if (isCommitting || wanted <= held || others == 0 || wanted <= bytes - others)
            {
                _taken = others + wanted;
                return null;
            }
        }

        var detail = $"the open transactions of this node may keep {bytes} bytes of writes; try again when some ended";
        return Failure.NotApplied(ErrorCode.Overloaded, detail) with { RetryAfter = TimeSpan.FromSeconds(1) };
    }
}
