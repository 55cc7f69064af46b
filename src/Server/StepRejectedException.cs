using System.Text.Json;
using GrainDb.Client.Core.Steps;

namespace GrainDb.Server;

/// <summary>
/// A step, or a grain that it calls, throws this to refuse for a business reason, as an HTTP service returns 422.
/// Before its pivot the saga then turns back. After the pivot, and from an undo, a refusal makes the saga stuck.
/// </summary>
/// <param name="reason">What the saga shows as its <c>reason</c>. It is cut after 1 000 characters.</param>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Alias("graindb.step-rejected")]
public sealed class StepRejectedException(string reason) : Exception(reason), IStepRejection
{
    /// <summary>As a string, which Orleans can send from a grain to its caller.</summary>
    [Id(0)]
    private readonly string? _details;

    /// <summary>Refuses with details, which compensations get beside the reason.</summary>
    /// <param name="reason">What the saga shows as its <c>reason</c>. It is cut after 1 000 characters.</param>
    /// <param name="details">Becomes at most 64 KiB of JSON; null for nothing.</param>
    public StepRejectedException(string reason, object? details)
        : this(reason) => _details = StepJson.WriteDetails(details)?.GetRawText();

    /// <summary>The details as JSON, with names in camel case.</summary>
    public JsonElement? Details => _details is null ? null : JsonElement.Parse(_details);
}
