using System.Text.Json;

namespace GrainDb.Engine.Sagas;

/// <summary>Tells the sender of a signal that was accepted if it has no effect.</summary>
internal static class SagaSignals
{
    /// <summary>Returns null if the signal counts, or repeats the one that does.</summary>
    /// <param name="state">The saga after it has accepted the signal.</param>
    /// <param name="name">The signal's name.</param>
    /// <param name="payload">The value that was sent; undefined for none.</param>
    public static string? WarningFor(SagaState state, string name, JsonElement payload)
    {
        var definition = state.Definition;
        if (!definition.Steps.Any(step => Uses(step, name, definition.IsStrict)))
            return $"no step of {definition.Name} version {definition.Version} uses the signal '{name}'";
        return state.Signals.TryGetValue(name, out var first) && !SagaJson.AreEqual(first, payload)
            ? $"this value was ignored: the saga already has the signal '{name}' with another value"
            : null;
    }

    private static bool Uses(SagaStep step, string name, bool isStrict) =>
        step.WaitFor == name
        || step.Condition?.Subject?.MayRead(name) == true
        || SagaTemplate.Paths(step.Input, isStrict).Any(path => path.MayRead(name));
}
