using GrainDb.Client.Core.Unique;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Storage;
using Orleans.Storage;

namespace GrainDb.Providers;

/// <summary>Settings of a grain storage. Its keyspace is <c>orleans-state</c> by default.</summary>
public sealed class GrainDbStorageOptions() : GrainDbProviderOptions("orleans-state"), IStorageProviderSerializerOptions
{
    /// <summary>
    /// How long earlier states can be read: 1 minute to 365 days, 10 minutes by default. A keyspace that exists gets it
    /// only if that raises a retention which still has its default.
    /// </summary>
    public TimeSpan Retention
    {
        get => GivenRetention ?? RowTable.DefaultRetention;
        set => GivenRetention = value;
    }

    /// <summary>
    /// Turns states into bytes. By default it writes the JSON of the silo, and restores more members than that does.
    /// </summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>
    /// The name of another grain storage of this silo. A state that has no row here is copied from there when it is
    /// first read. Nobody may write to that storage any more.
    /// </summary>
    public string? MigrateFrom { get; set; }

    /// <summary>
    /// Whether a copy from <see cref="MigrateFrom"/> is refused if it does not read back as it was. True by default.
    /// </summary>
    public bool CheckCopies { get; set; } = true;

    internal TimeSpan? GivenRetention { get; private set; }

    internal List<UniqueState> Unique { get; } = [];

    /// <summary>
    /// Lets the write of a state throw <see cref="DuplicateStateException"/> if another grain of its type has the same
    /// fields. If such states exist already, new values are refused until
    /// <see cref="IGrainStateQueries.VerifyUniqueAsync"/>. The silo does not start if the state is transactional.
    /// </summary>
    /// <typeparam name="TGrain">The grain's interface; or its class, if several have that interface.</typeparam>
    /// <typeparam name="TState">Type of the state.</typeparam>
    /// <param name="name">1 to 64 of <c>a-z 0-9 - _ .</c>. All grain types of a keyspace share the names.</param>
    /// <param name="stateName">The name in <c>[PersistentState]</c>; <c>state</c> for a <c>Grain&lt;T&gt;</c>.</param>
    /// <param name="fields">
    /// What must differ, taken together. A state is not bound if one of them is null. They must depend on nothing but
    /// the state.
    /// </param>
    /// <returns>These options.</returns>
    public GrainDbStorageOptions AddUnique<TGrain, TState>(
        string name,
        string stateName,
        IReadOnlyList<Func<TState, object?>> fields
    )
        where TGrain : IAddressable
    {
        UniqueRule.RefuseSecond(Unique.Select(rule => rule.Name), name);
        Unique.Add(UniqueState.Of<TGrain, TState>(name, stateName, fields));
        return this;
    }
}
