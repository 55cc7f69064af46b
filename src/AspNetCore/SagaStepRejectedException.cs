using System.Text.Json;
using GrainDb.Client.Core.Steps;

namespace GrainDb.AspNetCore;

/// <summary>
/// A mapped step throws this to refuse for a business reason. Its writes are discarded, and the rejection is recorded.
/// Before its pivot the saga then turns back. After the pivot, and from a compensation, it makes the saga stuck.
/// </summary>
/// <param name="reason">What the saga shows as its <c>reason</c>. It is cut after 1 000 characters.</param>
/// <param name="details">What compensations get beside the reason, as at most 64 KiB of JSON; null for nothing.</param>
public sealed class SagaStepRejectedException(string reason, object? details = null) : Exception(reason), IStepRejection
{
    /// <summary>The details as JSON, with names in camel case.</summary>
    public JsonElement? Details { get; } = StepJson.WriteDetails(details);
}
