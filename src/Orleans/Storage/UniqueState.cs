using System.Text;
using GrainDb.Client.Core.Unique;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace GrainDb.Providers.Storage;

/// <summary>A unique rule as the options declare it. Only a running silo knows the type of its grains.</summary>
internal sealed record UniqueState(
    string Name,
    Type Grain,
    Type State,
    string StateName,
    Func<StateFormat, GrainType, UniqueRule> ToRule
)
{
    public static UniqueState Of<TGrain, TState>(
        string name,
        string stateName,
        IReadOnlyList<Func<TState, object?>> fields
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(stateName);
        var own = UniqueRule.CheckArguments(name, fields);
        return new(name, typeof(TGrain), typeof(TState), stateName, (states, type) => UniqueRule.Of(
                name,
                new(states.Table.Keyspace, Encoding.UTF8.GetBytes(states.PrefixOf(type))),
                $"/{RowKey.Part(stateName)}",
                // The key of a state has four parts. With five, a reservation is no state of a grain type "unique".
                $"{states.Table.Root}unique/values/",
                own,
                states.ShapeOf<TState>,
                (key, value) => Decode<TState>(states, key, value)
            ));
    }

    /// <summary>Finds the type of the grains, and refuses a rule that would bind none of their writes.</summary>
    /// <exception cref="OrleansConfigurationException">The rule does not fit the grain's class.</exception>
    public GrainType Resolve(IServiceProvider services, string storage)
    {
        GrainType type;
        try
        {
            type = StateQueries.GrainTypeOf(Grain, services);
        }
        catch (ArgumentException unknown)
        {
            throw Wrong($"Declare it in the silos that have the grain's class. {unknown.Message}");
        }

        if (!services.GetRequiredService<GrainClassMap>().TryGetGrainClass(type, out var grain))
            return type;

        // Event sourcing is another package of Orleans, so its types are known only by name.
        if (grain.GetInterface("Orleans.EventSourcing.ILogConsistencyProtocolParticipant") is not null)
            throw Wrong($"{grain.Name} is a journaled grain, which stores events in place of such a state.");

        // A class that makes its states by a factory declares none. Its writes are checked by their type.
        var declared = DeclaredState.AllOf(grain).ToList();
        if (declared.Exists(each => each.Name == StateName && each.IsTransactional))
            throw Wrong("That is a [TransactionalState], which Orleans stores before its transaction is decided.");
        if (
            declared.Count > 0
            && !declared.Exists(each => each.Name == StateName && each.Storage == storage && each.IsStoredAs(State))
        )
        {
            var states = declared.Select(each => $"'{each.Name}' ({each.StoredType} in '{each.Storage}')");
            throw Wrong(
                $"{grain.Name} has no such {State.Name} in the storage '{storage}'. "
                    + $"Its states are {string.Join(", ", states)}."
            );
        }

        return type;
    }

    /// <summary>The rule would misread a state of another type, such as the record of a transactional one.</summary>
    public void RequireType(Type written)
    {
        if (!State.IsAssignableFrom(written) && !written.IsAssignableFrom(State))
            throw Wrong($"That state is written as {written.Name}, and not as {State.Name}.");
    }

    private static object? Decode<TState>(StateFormat states, RawKey key, RawValue value)
    {
        try
        {
            var stored = new Client.Blob(value.Bytes, value.MediaType);
            return StateFormat.IsState(stored) ? states.Decode<TState>(stored) : null;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw new FormatException($"The state in the row {key} cannot be read: {exception.Message}", exception);
        }
    }

    private OrleansConfigurationException Wrong(string why) =>
        new($"GrainDb's unique rule '{Name}' cannot bind the state '{StateName}' of {Grain.Name}. {why}");
}
