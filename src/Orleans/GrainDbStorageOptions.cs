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
    /// <remarks>
    /// <para>
    /// These rules of the default hold unless you name a serializer: here, as a keyed service with the storage's name,
    /// or by replacing the silo's with another class. They also end if the silo's <c>ContractResolver</c> overrides
    /// <c>ResolveContract</c>.
    /// </para>
    /// <para>
    /// A setter with code is called only if the member has another value. A read sets the field behind a private
    /// setter, behind a getter that only returns a field, and behind one that returns a collection's field through
    /// <c>AsReadOnly</c>, <c>ToList</c> or <c>ToArray</c>. A field that a public member shows is stored twice if it has
    /// an <c>[Id]</c>, and the field's value counts.
    /// </para>
    /// <para>
    /// A LINQ query, the <c>Keys</c> of a dictionary or a <c>FrozenDictionary</c>, behind an interface, comes back as a
    /// list or a dictionary of its items. A collection with an initializer gets the stored items, and keeps its
    /// comparer. An initializer with an object that all instances share, such as <c>Money.Zero</c>, gets a new object.
    /// If a class has several constructors, all with parameters, and none with <c>[JsonConstructor]</c>, a read calls
    /// none, and runs no initializer.
    /// </para>
    /// <para>
    /// Two values are not stored, so that their members get their initializers. One is the default of a struct that has
    /// no JSON, such as an <c>ImmutableArray</c>. The other is a null for a converter of Orleans or of your own, as for
    /// a grain reference, in a class whose constructor has parameters.
    /// </para>
    /// <para>
    /// The provider reads back the first 32 writes of each type of state, then one in 1 024, and a write that brings a
    /// class which the silo has not seen. After one refusal it reads back every write of that type.
    /// </para>
    /// </remarks>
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
