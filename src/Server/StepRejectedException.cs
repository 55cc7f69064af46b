namespace GrainDb.Server;

/// <summary>
/// A step, or a grain that it calls, throws this to refuse for a business reason, as an HTTP service answers 422.
/// Before its pivot the saga then turns back. After the pivot, and from an undo, a refusal makes the saga stuck.
/// </summary>
/// <param name="reason">What the saga shows as its <c>reason</c>. It is cut after 1 000 characters.</param>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Alias("graindb.step-rejected")]
public sealed class StepRejectedException(string reason) : Exception(reason);
