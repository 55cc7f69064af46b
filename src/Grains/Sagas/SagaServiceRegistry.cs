using System.Collections.Frozen;
using GrainDb.Engine.Sagas;

namespace GrainDb.Grains.Sagas;

/// <summary>The saga services of this node, by name. All nodes of a cluster must have the same.</summary>
internal sealed class SagaServiceRegistry
{
    private readonly FrozenDictionary<string, ISagaService> _services;

    /// <exception cref="InvalidOperationException">Two services have the same name.</exception>
    public SagaServiceRegistry(IEnumerable<ISagaService> services) =>
        _services = services
            .GroupBy(service => service.Name, StringComparer.Ordinal)
            .ToFrozenDictionary(
                same => same.Key,
                same =>
                    same.Count() == 1
                        ? same.First()
                        : throw new InvalidOperationException(
                            $"two saga services have the name '{same.Key}'; a service is built in, HTTP or C#"
                        ),
                StringComparer.Ordinal
            );

    /// <summary>Returns the service; null if there is none with that name.</summary>
    public ISagaService? Find(string name) => _services.GetValueOrDefault(name);

    /// <summary>Completes a definition: steps without an input get the one that their service chooses.</summary>
    public SagaDefinition ToRunnable(SagaDefinition definition) =>
        definition with
        {
            Steps =
            [
                .. definition.Steps.Select(step =>
                    Find(step.Service) is { } service ? step with { DefaultInput = service.InputOf } : step
                ),
            ],
        };

    /// <summary>Lists the services, actions and compensations that a definition names and that do not exist.</summary>
    public IEnumerable<string> FindProblems(SagaDefinition definition)
    {
        foreach (var step in definition.Steps)
        {
            if (Find(step.Service) is not { } service)
                yield return $"step '{step.Name}': there is no service '{step.Service}'; "
                    + $"there are {string.Join(", ", _services.Keys.Order(StringComparer.Ordinal))}";
            else if (!service.Actions.TryGetValue(step.Action, out var compensation))
                yield return $"step '{step.Name}': service '{step.Service}' has no action '{step.Action}'; "
                    + $"it has {string.Join(", ", service.Actions.Keys.Order(StringComparer.Ordinal))}";
            else if (step.Compensation is not null && step.Compensation != compensation)
                yield return $"step '{step.Name}': '{step.Action}' of service '{step.Service}' is undone by "
                    + $"{(compensation is null ? "nothing" : $"'{compensation}'")}, not by '{step.Compensation}'";
        }
    }
}
