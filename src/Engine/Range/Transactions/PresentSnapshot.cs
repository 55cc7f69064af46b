using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Chooses the present snapshot of a read-only transaction, a backup, or a scan of several pages. The timestamp is at
/// or above everything that was acknowledged before the reader began. So no version above it is uncertain, and the
/// snapshot never moves. It is the highest of all nodes' clocks, because a node that acknowledges a commit has a clock
/// at or above its timestamp. If a node does not answer, or its clock is off, the maximum offset is added to this
/// node's clock, and the reader waits until that time.
/// </summary>
internal static class PresentSnapshot
{
    /// <summary>
    /// How long to wait for a clock that is ahead by more than the maximum offset. Nodes compare their clocks every
    /// second, and follow one that is ahead correctly. If a clock is wrong, no range can be read at its time.
    /// </summary>
    internal static readonly TimeSpan FollowTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the options of a transaction. A read-only one gets its snapshot.</summary>
    /// <param name="context">The node's context.</param>
    /// <param name="options">The requested options.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    public static async ValueTask<TransactionOptions> NameAsync(
        CoordinatorContext context,
        TransactionOptions options,
        CancellationToken cancellationToken
    )
    {
        return options.ReadOnly && options.AsOf.IsZero
            ? options with
            {
                AsOf = await SettleAsync(context, cancellationToken),
            }
            : options;
    }

    /// <summary>Returns a timestamp at or above everything that was acknowledged before this call.</summary>
    /// <remarks>
    /// Without the wait, each transaction would push the clocks of all read nodes ahead by one offset, until they
    /// refuse each other. This node's clock is raised to the snapshot, as after any message, so that its later events
    /// get higher timestamps.
    /// </remarks>
    /// <exception cref="GrainDbException">This node's clocks may freeze, and it cannot confirm its time.</exception>
    public static async Task<Timestamp> SettleAsync(CoordinatorContext context, CancellationToken cancellationToken)
    {
        var (snapshot, failure) = await TrySettleAsync(context, context.Clock.Now(), cancellationToken);
        return failure is null ? snapshot : throw new GrainDbException(failure);
    }

    /// <summary>
    /// The same for a reader that has drawn <paramref name="began"/> from this node's clock. If no other clock is above
    /// that, it is the result. A node that cannot confirm its time returns a failure.
    /// </summary>
    internal static async Task<(Timestamp Snapshot, Failure? Failure)> TrySettleAsync(
        CoordinatorContext context,
        Timestamp began,
        CancellationToken cancellationToken
    )
    {
        if (CoordinatorFaults.TrustOwnClock)
            return (began, null);
        var started = context.Time.GetTimestamp();
        var highest = await ReadClocksAsync(context, cancellationToken);
        while (highest is { } ahead && context.Time.GetElapsedTime(started) < FollowTimeout)
        {
            if (context.Clock.TryReceive(ahead))
                return (Timestamp.Later(began, ahead), null);
            await Task.Delay(context.Clock.MaxOffset, context.Time, cancellationToken);
        }

        // The rest trusts this node's clock.
        if (context.ReadPresent is not null)
        {
            if (await FrozenClock.CatchUpAsync(context, cancellationToken) is { } behind)
                return (Timestamp.Zero, behind);
            (began, started) = (context.Clock.Now(), context.Time.GetTimestamp());
        }

        var left = context.Clock.MaxOffset - context.Time.GetElapsedTime(started);
        if (left > TimeSpan.Zero)
            await Task.Delay(left, context.Time, cancellationToken);
        var snapshot = began.Add(context.Clock.MaxOffset);
        context.Clock.TryReceive(snapshot);
        return (snapshot, null);
    }

    private static async Task<Timestamp?> ReadClocksAsync(
        CoordinatorContext context,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await context.ReadClocks().WaitAsync(context.Clock.MaxOffset, context.Time, cancellationToken);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }
}
