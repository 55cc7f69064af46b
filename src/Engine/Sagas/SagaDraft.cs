namespace GrainDb.Engine.Sagas;

/// <summary>
/// The JSON that an author wants to store as a definition. It has two readings: that of 0.7.0, and the present one,
/// with strict paths and more attempts. Programs store their definitions again at every start, so the JSON repeats a
/// stored definition under either reading. A new definition gets the present reading once all nodes know it. Until
/// then a node of 0.7.0 must be able to run it, and to find it equal to the same JSON.
/// </summary>
internal sealed class SagaDraft
{
    /// <summary>Null if a node of 0.7.0 would refuse the JSON.</summary>
    private readonly SagaDefinition? _earlier;

    private SagaDraft(SagaDefinition definition, SagaDefinition? earlier)
    {
        Definition = definition;
        _earlier = earlier;
    }

    /// <summary>The present reading.</summary>
    public SagaDefinition Definition { get; }

    /// <summary>Reads an author's JSON.</summary>
    /// <returns>Null if it is invalid. <paramref name="problems"/> then has everything that is wrong.</returns>
    public static SagaDraft? Read(string name, int version, ReadOnlySpan<byte> json, out IReadOnlyList<string> problems)
    {
        var definition = SagaDefinitionJson.Read(name, version, json, out problems, SagaDefinition.CurrentFormat);
        return definition is null ? null : new(definition, SagaDefinitionJson.Read(name, version, json, out _));
    }

    /// <summary>Whether the JSON says the same as the stored definition with this hash.</summary>
    public bool Repeats(string hash) => HashOf(Definition) == hash || (_earlier is { } other && HashOf(other) == hash);

    /// <summary>Returns the definition to store; null if it must wait until all nodes run 0.8.0.</summary>
    /// <param name="isUpgraded">Whether all nodes run 0.8.0.</param>
    /// <param name="newMembers">What a node of 0.7.0 does not know, if the result is null.</param>
    public SagaDefinition? ToStore(bool isUpgraded, out IReadOnlyList<string> newMembers)
    {
        newMembers = isUpgraded ? [] : [.. FindNewMembers()];
        if (isUpgraded)
            return Definition;
        return newMembers.Count == 0 ? _earlier : null;
    }

    private static string HashOf(SagaDefinition definition) =>
        SagaDefinitionJson.HashOf(SagaDefinitionJson.Encode(definition));

    private IEnumerable<string> FindNewMembers()
    {
        if (_earlier is { IsStrict: true })
            yield return "format";
        foreach (var step in Definition.Steps)
        {
            if (step.After is not null)
                yield return $"step '{step.Name}': after";
            if (step.Condition is not null)
                yield return $"step '{step.Name}': if";
            if (!step.NeedsUndo)
                yield return $"step '{step.Name}': needsUndo";
            if (step.IsOptional)
                yield return $"step '{step.Name}': optional";
            if (SagaTemplate.Paths(step.Input, isStrict: true).FirstOrDefault(path => path.IsOptional) is { } optional)
                yield return $"step '{step.Name}': input: the ? in '{optional}'";
        }
    }
}
