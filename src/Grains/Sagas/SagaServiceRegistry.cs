using System.Collections.Frozen;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Sagas;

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

    /// <summary>Returns the HTTP services for which a definition needs more actions than the settings list.</summary>
    public IEnumerable<string> FindUnlisted(SagaDefinition definition) =>
        definition
            .Steps.Where(step => Find(step.Service) is HttpSagaService http && !http.Actions.ContainsKey(step.Action))
            .Select(step => step.Service)
            .Distinct(StringComparer.Ordinal);

    /// <summary>Lists the services, actions and compensations that a definition names and that do not exist.</summary>
    /// <param name="definition">The definition.</param>
    /// <param name="registered">The registered actions of the services of <see cref="FindUnlisted"/>.</param>
    public IEnumerable<string> FindProblems(SagaDefinition definition, ILookup<string, ServiceAction> registered) =>
        definition
            .Steps.Select(step =>
                FindProblem(step, registered[step.Service]) is { } why ? $"step '{step.Name}': {why}" : null
            )
            .OfType<string>();

    private static string Join(IEnumerable<string> names) =>
        string.Join(", ", names.Order(StringComparer.Ordinal).DefaultIfEmpty("none"));

    private string? FindProblem(SagaStep step, IEnumerable<ServiceAction> registered)
    {
        if (Find(step.Service) is not { } service)
            return $"there is no service '{step.Service}'; there are {Join(_services.Keys)}";
        var actions = new Dictionary<string, string?>(service.Actions, StringComparer.Ordinal);
        foreach (var action in registered)
            actions.TryAdd(action.Name, action.Compensation);
        if (!actions.TryGetValue(step.Action, out var compensation))
            return $"service '{step.Service}' has no action '{step.Action}'; it has {Join(actions.Keys)}"
                + (service is HttpSagaService ? " (map or register a new action before you store its definition)" : "");
        return step.Compensation is null || step.Compensation == compensation
            ? null
            : $"'{step.Action}' of service '{step.Service}' is undone by "
                + $"{(compensation is null ? "nothing" : $"'{compensation}'")}, not by '{step.Compensation}'";
    }
}
