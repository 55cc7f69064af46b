using GrainDb.Engine.Sagas;
using GrainDb.Grains;
using GrainDb.Grains.Sagas;
using GrainDb.Server.Steps;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace GrainDb.Server;

/// <summary>Lets sagas run the application's classes as steps.</summary>
public static class SagaSteps
{
    /// <summary>
    /// Registers a class as an action of a service, which definitions then name like any other. Every silo must
    /// register the same steps. Each run gets a new instance in its own scope of services, outside any grain.
    /// </summary>
    /// <typeparam name="TStep">The class.</typeparam>
    /// <param name="silo">The silo, before or after <see cref="GrainDbSilo.AddGrainDb"/>.</param>
    /// <param name="service">
    /// The service: 1 to 64 of <c>A-Z a-z 0-9 . _ -</c>, like the other names. Several steps can share it, but no
    /// built-in or HTTP service can.
    /// </param>
    /// <param name="action">The action that runs <c>DoAsync</c>.</param>
    /// <param name="compensation">The action that runs <c>UndoAsync</c>; null if nothing undoes the step.</param>
    /// <exception cref="ArgumentException">
    /// A name is invalid or taken, or the step has a compensation and no <c>UndoAsync</c>.
    /// </exception>
    public static ISiloBuilder AddSagaStep<TStep>(
        this ISiloBuilder silo,
        string service,
        string action,
        string? compensation = null
    )
        where TStep : StepHandler
    {
        ArgumentNullException.ThrowIfNull(silo);
        RequireName(service, nameof(service));
        RequireName(action, nameof(action));
        var step = new RegisteredStep(service, action, compensation, typeof(TStep));
        if (compensation is not null)
        {
            RequireName(compensation, nameof(compensation));
            if (!step.HasUndo)
                throw new ArgumentException(
                    $"{typeof(TStep).Name} has the compensation '{compensation}', so it must override UndoAsync",
                    nameof(compensation)
                );
        }

        if (GrainDbNode.BuiltInServices.Contains(service, StringComparer.Ordinal))
            throw new ArgumentException($"the service '{service}' is built in; choose another name", nameof(service));
        var services = silo.Services;
        var siblings = services
            .Where(each => each.ServiceType == typeof(RegisteredStep))
            .Select(each => (RegisteredStep)each.ImplementationInstance!)
            .Where(other => other.Service == service)
            .ToList();
        if (siblings.Find(other => other.Action == action) is { } taken)
            throw new ArgumentException(
                $"the action '{action}' of service '{service}' already belongs to {taken.Class.Name}",
                nameof(action)
            );

        services.AddSingleton(step);
        // With a key, so that the application's own registration of the class cannot give it another lifetime.
        services.AddKeyedScoped<StepHandler, TStep>(step);
        services.TryAddSingleton<StepRunner>();
        if (siblings.Count == 0)
            services.AddSingleton<ISagaService>(provider =>
                ActivatorUtilities.CreateInstance<StepService>(provider, service)
            );
        return silo;
    }

    private static void RequireName(string name, string parameter)
    {
        ArgumentNullException.ThrowIfNull(name, parameter);
        if (!SagaDefinition.IsName(name, SagaLimits.MaxNameLength))
            throw new ArgumentException(
                $"the {parameter} is '{name}'; it must be 1 to {SagaLimits.MaxNameLength} of A-Z a-z 0-9 . _ -",
                parameter
            );
    }
}
