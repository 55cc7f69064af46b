using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Feeds;

/// <summary>
/// Follows one range for a feed: repeatedly asks the range's current leader for the next changes. It pauses while the
/// feed's reader is slow. If the feed needs to know how far the range is complete, the waiting call is cancelled and
/// sent again with that question.
/// </summary>
internal sealed class RangeReading(
    StreamGeneration owner,
    int index,
    RangeDescriptor range,
    RangeChanges template,
    FeedContext context
)
{
    /// <summary>
    /// Time for the answer and for a change of leader, in addition to the time that the leader waits for changes.
    /// </summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(5);

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(1));

    private CancellationTokenSource? _waiting;

    /// <summary>Asks once, and adds the answer to the merger.</summary>
    /// <returns>Null after an answer, otherwise the failure.</returns>
    public async Task<Failure?> AskAsync(TimeSpan timeout, TimeSpan wait, CancellationToken cancellationToken)
    {
        var request = owner.Fill(template, index);
        KeyspaceMap? moved = null;
        var budget = new TimeBudget(context.Time, timeout);
        var answer = await context.Router.RunAsync(
            RequestKind.Read,
            snapshot =>
            {
                if (snapshot.FindActive(range.Keyspace) is not { } map)
                    return new(
                        RangeChangesResult.Failed(
                            Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{range.Keyspace}'")
                        )
                    );
                if (
                    snapshot.FindRange(range.Id) is { } known
                    && HasSameBounds(known)
                    && map.Keyspace.FailedOverAt == owner.Map.Keyspace.FailedOverAt
                    && map.GivenUpAt == owner.Map.GivenUpAt
                )
                    return context
                        .Router.Leader(range.Id)
                        .ChangesAsync(
                            request with
                            {
                                Generation = known.Generation,
                                WithExpiries = true,
                                Wait = WaitOf(budget, wait),
                            },
                            cancellationToken
                        );
                moved = map;
                return new(
                    RangeChangesResult.Failed(
                        Failure.NotApplied(ErrorCode.Internal, "the keyspace's ranges have changed")
                    )
                );
            },
            timeout,
            cancellationToken
        );
        if (moved is not null)
        {
            owner.Replace(moved);
            return Failure.NotApplied(
                ErrorCode.Unavailable,
                $"the ranges of keyspace '{range.Keyspace}' have changed; try again"
            );
        }

        if (answer.Failure is null)
            owner.Add(index, answer);
        return answer.Failure;
    }

    /// <summary>Follows the range until the feed is closed or fails.</summary>
    public async Task RunAsync(CancellationToken closing)
    {
        var failed = 0;
        while (!closing.IsCancellationRequested)
        {
            try
            {
                await owner.WaitForRoomAsync(index, closing);
                if (await AskAndWaitAsync(closing) is not { } failure)
                {
                    failed = 0;
                    continue;
                }

                if (IsFinal(failure))
                {
                    owner.End(failure);
                    return;
                }

                await Task.Delay(Pauses.After(++failed, context.Nodes.Random.NextDouble()), context.Time, closing);
            }
            catch (OperationCanceledException)
            {
                // The feed is closed, or a new question replaces the waiting call.
            }
            catch (Exception exception)
            {
                owner.End(
                    Failure.NotApplied(ErrorCode.Internal, $"range {range.Id} cannot be read: {exception.AsDetail()}")
                );
                return;
            }
        }
    }

    /// <summary>
    /// Cancels the waiting call, so that the next one asks the current question. The caller holds the feed's lock.
    /// </summary>
    public void CancelWaitingCall()
    {
        if (_waiting is { } waiting)
            context.CancelAsync(waiting).Abandon();
    }

    private async Task<Failure?> AskAndWaitAsync(CancellationToken closing)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(closing);
        owner.BeginWaiting(index, () => _waiting = waiting);
        try
        {
            return await AskAsync(ChangeLimits.MaxRangeWait + RetryTimeout, ChangeLimits.MaxRangeWait, waiting.Token);
        }
        finally
        {
            owner.EndWaiting(() => _waiting = null);
        }
    }

    /// <summary>A second attempt has less time left, so the leader must wait for a shorter time.</summary>
    private static TimeSpan WaitOf(TimeBudget budget, TimeSpan wait)
    {
        var left = budget.Left - RetryTimeout;
        return left < TimeSpan.Zero ? TimeSpan.Zero
            : left < wait ? left
            : wait;
    }

    /// <summary>Failures that neither another leader nor another attempt can repair.</summary>
    private static bool IsFinal(Failure failure) =>
        failure.Code
            is ErrorCode.CursorCompacted
                or ErrorCode.KeyspaceNotFound
                or ErrorCode.Corruption
                or ErrorCode.Internal;

    private bool HasSameBounds(RangeDescriptor known) =>
        known.Start.AsSpan().SequenceEqual(range.Start)
        && (known.End is null) == (range.End is null)
        && known.End.AsSpan().SequenceEqual(range.End);
}
