using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using GrainDb.AspNetCore;
using GrainDb.Client;
using GrainDb.Client.Core.Steps;
using Microsoft.AspNetCore.Routing;

namespace Microsoft.AspNetCore.Builder;

#pragma warning disable RS0026 // Overloads with optional parameters: their type parameters tell them apart.

/// <summary>Lets sagas run their steps in an ASP.NET Core application.</summary>
public static class GrainDbSagaSteps
{
    private static readonly ConditionalWeakTable<IEndpointRouteBuilder, MappedRoutes> Mapped = [];

    /// <summary>
    /// Maps a step that takes effect <b>exactly once</b>: the database commits its writes together with a record of the
    /// step. The delegates can run any number of times, also in two instances at once, so they must change nothing
    /// except through their transaction. The application needs a <see cref="GrainDbClient"/> among its services, which
    /// registers the action before it next stores a definition, or else when the application has started.
    /// </summary>
    /// <typeparam name="TInput">The step's input. JSON that does not fit makes the saga stuck.</typeparam>
    /// <typeparam name="TOutput">What later steps and the compensation get: at most 64 KiB of JSON.</typeparam>
    /// <param name="routes">The application.</param>
    /// <param name="pattern">The path of the service's <c>Url</c> in the nodes' settings. Steps can share it.</param>
    /// <param name="service">The service's name in those settings, and in definitions.</param>
    /// <param name="action">The name of <paramref name="run"/>: 1 to 64 of <c>A-Z a-z 0-9 . _ -</c>.</param>
    /// <param name="run">Carries out the step, or throws a <see cref="SagaStepRejectedException"/>.</param>
    /// <param name="compensation">The name of <paramref name="undo"/>; null if nothing undoes the step.</param>
    /// <param name="undo">
    /// Undoes the step. It runs only after <paramref name="run"/> has committed, and gets that output. Others may have
    /// changed the keys since, so add the inverse and do not restore old values.
    /// </param>
    /// <returns>The route, which is the same for all steps with this pattern.</returns>
    /// <exception cref="ArgumentException">
    /// The action is mapped already, or only one of its compensation's name and function is given.
    /// </exception>
    public static IEndpointConventionBuilder MapSagaStep<TInput, TOutput>(
        this IEndpointRouteBuilder routes,
        [StringSyntax("Route")] string pattern,
        string service,
        string action,
        Func<TInput, Transaction, SagaStepContext, Task<TOutput>> run,
        string? compensation = null,
        Func<TInput, TOutput, Transaction, SagaStepContext, Task>? undo = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        RequirePair(compensation, undo);
        return Map(
            routes,
            pattern,
            new(new(service, action, compensation, IsTransactional: true), async (work, txn, context) =>
            {
                var input = StepJson.ReadInput<TInput>(work.Input);
                if (!work.Undo)
                    return StepJson.WriteOutput(await run(input, txn, context));
                await undo!(input, StepJson.ReadOutput<TOutput>(work.Output), txn, context);
                return default;
            })
        );
    }

    /// <summary>Maps a step without an output.</summary>
    /// <inheritdoc cref="MapSagaStep{TInput, TOutput}"/>
    public static IEndpointConventionBuilder MapSagaStep<TInput>(
        this IEndpointRouteBuilder routes,
        [StringSyntax("Route")] string pattern,
        string service,
        string action,
        Func<TInput, Transaction, SagaStepContext, Task> run,
        string? compensation = null,
        Func<TInput, Transaction, SagaStepContext, Task>? undo = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        RequirePair(compensation, undo);
        return Map(
            routes,
            pattern,
            new(new(service, action, compensation, IsTransactional: true), async (work, txn, context) =>
            {
                await (work.Undo ? undo! : run)(StepJson.ReadInput<TInput>(work.Input), txn, context);
                return default;
            })
        );
    }

    private static void RequirePair(string? compensation, Delegate? undo)
    {
        if (compensation is null != undo is null)
            throw new ArgumentException("Give a step both a compensation and its undo, or neither.", nameof(undo));
    }

    private static IEndpointConventionBuilder Map(IEndpointRouteBuilder routes, string pattern, MappedStep step)
    {
        ArgumentNullException.ThrowIfNull(routes);
        ArgumentNullException.ThrowIfNull(pattern);
        RequireNames(step.Names.Service, step.Names.Action);
        return Mapped.GetValue(routes, static key => new(key)).Add(pattern, step);
    }

    private static void RequireNames(string service, string action)
    {
        ArgumentException.ThrowIfNullOrEmpty(service);
        ArgumentException.ThrowIfNullOrEmpty(action);
    }
}
