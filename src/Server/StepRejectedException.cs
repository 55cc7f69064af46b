namespace GrainDb.Server;

/// <summary>
/// A step throws this to refuse for a business reason, as an HTTP service answers 422. Before its pivot the saga then
/// turns back. After the pivot, and from an undo, a refusal makes the saga stuck.
/// </summary>
/// <param name="reason">What the saga shows as its <c>reason</c>. It is cut after 1 000 characters.</param>
public sealed class StepRejectedException(string reason) : Exception(reason);
