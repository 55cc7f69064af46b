using GrainDb.Engine;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Grains.Placement;

/// <summary>
/// What the exceptions of grain calls say of the call's effect. Orleans sends a request once: if its node dies or the
/// connection breaks, the caller gets a <see cref="SiloUnavailableException"/>, and if no answer comes, a
/// <see cref="TimeoutException"/>. The grain may have run in both cases. Any other rejection, and a placement that
/// fails, mean that no grain has begun to run. Memory can run out at any point, on either node.
/// </summary>
internal static class GrainCalls
{
    /// <summary>Whether the call itself failed, rather than the code around it.</summary>
    public static bool IsCallFailure(Exception exception) =>
        exception is TimeoutException or OrleansException or PlacementUnavailableException
        || OutOfMemory.IsCause(exception);

    /// <summary>Why certainly no grain ran; null when one may have run.</summary>
    public static Failure? RejectionReason(Exception exception) =>
        exception switch
        {
            PlacementUnavailableException { IsRegionUnreachable: true } => Failure.NotApplied(
                ErrorCode.RegionUnreachable,
                exception.Message
            ),
            PlacementUnavailableException => Failure.NotApplied(ErrorCode.Unavailable, exception.Message),
            OrleansMessageRejectionException and not SiloUnavailableException => Failure.NotApplied(
                ErrorCode.Unavailable,
                "the node that was called is stopping, or has stopped"
            ),
            _ => null,
        };

    /// <summary>The failure that an exception stands for; null when it is none of a grain call.</summary>
    /// <param name="exception">How the call ended.</param>
    /// <param name="unanswered">The failure if the grain may have run.</param>
    public static Failure? ToFailure(Exception exception, Failure unanswered) =>
        OutOfMemory.IsCause(exception)
            ? unanswered with
            {
                Detail = "a node ran out of memory during the request",
            }
            : RejectionReason(exception) ?? (IsCallFailure(exception) ? unanswered : null);

    /// <summary>Waits for a grain call.</summary>
    /// <exception cref="GrainDbException">The call itself failed.</exception>
    public static async Task OrThrowAsync(this Task call, Failure unanswered)
    {
        try
        {
            await call;
        }
        catch (Exception exception) when (ToFailure(exception, unanswered) is { } failure)
        {
            throw new GrainDbException(failure);
        }
    }

    /// <inheritdoc cref="OrThrowAsync(Task, Failure)"/>
    public static async Task<T> OrThrowAsync<T>(this Task<T> call, Failure unanswered)
    {
        await ((Task)call).OrThrowAsync(unanswered);
        return await call;
    }
}
