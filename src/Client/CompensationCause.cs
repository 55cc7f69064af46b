using System.Text.Json;

namespace GrainDb.Client;

/// <summary>Why a saga has turned back. Each compensation of that saga gets the same cause.</summary>
/// <param name="Kind"><c>rejected</c>, <c>failed</c>, <c>cancelled</c> or <c>deadline</c>.</param>
/// <param name="Step">The step that was rejected, or has used up its attempts; otherwise null.</param>
/// <param name="Reason">The words of that step's service, or of whoever cancelled the saga; null for none.</param>
/// <param name="Details">The members of a rejection; null for none.</param>
public sealed record CompensationCause(string Kind, string? Step, string? Reason, JsonElement? Details);
