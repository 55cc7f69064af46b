using System.Linq.Expressions;

namespace GrainDb.Providers;

/// <summary>
/// Finds grains by their states. It activates no grain, and sees what was written. It is a service keyed by the
/// storage's name; that of the default storage needs no key. Calls fail with <see cref="GrainDbStorageException"/>.
/// </summary>
/// <remarks>
/// A match that cannot be deserialized throws <see cref="FormatException"/>. During a migration, queries see only
/// the states that grains have read, or that <see cref="IGrainStateMigration"/> has copied.
/// </remarks>
public interface IGrainStateQueries
{
    /// <summary>Begins a query of one state of all grains of a type.</summary>
    /// <typeparam name="TGrain">The grain's interface; or its class, if several have that interface.</typeparam>
    /// <typeparam name="TState">Type of the state.</typeparam>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    /// <exception cref="ArgumentException">The grain declares this state with another type or storage.</exception>
    StateQuery<TState> Query<TGrain, TState>(string stateName)
        where TGrain : IAddressable;

    /// <summary>Creates an index unless it exists, and waits until it is built, however long that takes.</summary>
    /// <param name="name">1 to 55 of <c>a-z 0-9 - _ .</c>, beginning with a letter. All grain types share them.</param>
    /// <param name="stateName">As in the queries.</param>
    /// <param name="fields">One to four members, or one list.</param>
    /// <param name="cancellationToken">Ends the waiting, but not the build.</param>
    Task CreateIndexAsync<TGrain, TState>(
        string name,
        string stateName,
        IReadOnlyList<Expression<Func<TState, object?>>> fields,
        CancellationToken cancellationToken = default
    )
        where TGrain : IAddressable;

    /// <summary>Deletes an index, whether or not it exists.</summary>
    Task DeleteIndexAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads the state that has a unique value. It needs no index, and works with every serializer. If it finds
    /// none while the rule is not verified, it fails with <c>unique_rule_unverified</c>.
    /// </summary>
    /// <typeparam name="TState">Type of the state, as the rule has it.</typeparam>
    /// <param name="name">The name that <see cref="GrainDbStorageOptions.AddUnique"/> got.</param>
    /// <param name="fields">
    /// A value for each field of the rule, <b>as that field returns it</b>: in lower case, if the field makes it so.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The grain with its state; null if no state has the value, or if one of the fields is null.</returns>
    Task<StoredState<TState>?> GetByUniqueAsync<TState>(
        string name,
        IReadOnlyList<object?> fields,
        CancellationToken cancellationToken = default
    ) => throw new NotSupportedException($"{GetType().Name} does not implement {nameof(GetByUniqueAsync)}.");

    /// <summary>
    /// Puts a unique rule in force: has the database refuse writes without it, reserves the values of states that were
    /// written without it, and deletes the reservations of values that no state has any more. Run it as soon as all
    /// silos declare a new rule, and when a migration has copied all states.
    /// </summary>
    /// <param name="name">The name that <see cref="GrainDbStorageOptions.AddUnique"/> got.</param>
    /// <param name="cancellationToken">Ends the call. What it has done stays.</param>
    /// <returns>
    /// Each grain whose value another grain owns, with that grain. Change one of each pair, and call this again.
    /// </returns>
    Task<IReadOnlyList<(GrainId Grain, GrainId Owner)>> VerifyUniqueAsync(
        string name,
        CancellationToken cancellationToken = default
    ) => throw new NotSupportedException($"{GetType().Name} does not implement {nameof(VerifyUniqueAsync)}.");
}
