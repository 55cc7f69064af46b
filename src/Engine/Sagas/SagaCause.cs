using System.Text.Json;
using System.Text.Json.Serialization;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Why a saga has turned back. Every compensation gets it beside the input, because a participant refuses an input
/// that differs from the action's. It never changes, so all attempts of a call are equal.
/// </summary>
/// <param name="Kind">What has happened.</param>
/// <param name="Step">The step that was rejected or has failed; otherwise null.</param>
/// <param name="Reason">The words of the service, or of the caller who has cancelled; null for none.</param>
/// <param name="Details">The JSON with which a service has rejected its step; undefined for none.</param>
internal sealed record SagaCause(
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] SagaCauseKind Kind,
    string? Step = null,
    string? Reason = null,
    JsonElement Details = default
)
{
    /// <summary>The log has this before the words of an HTTP service. A customer should not see it.</summary>
    private const string StatusPrefix = "422: ";

    public static SagaCause Of(SagaEvent.StepRejected row) =>
        new(
            SagaCauseKind.Rejected,
            row.Step,
            row.Reason.StartsWith(StatusPrefix, StringComparison.Ordinal)
                ? row.Reason[StatusPrefix.Length..]
                : row.Reason,
            row.Details
        );

    public static SagaCause Cancellation(string reason) =>
        new(SagaCauseKind.Cancelled, Reason: reason.Length == 0 ? null : reason);
}

/// <summary>What can turn a saga back. Services get these names.</summary>
internal enum SagaCauseKind
{
    /// <summary>A service has rejected its step.</summary>
    Rejected,

    /// <summary>A step has used all of its attempts.</summary>
    Failed,

    /// <summary>A caller has cancelled the saga.</summary>
    Cancelled,

    /// <summary>The saga's deadline has passed.</summary>
    Deadline,
}
