using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>
/// The contracts of the silo's resolver, extended so that a read restores every public member and every member with an
/// <c>[Id]</c>. A member that is absent keeps its initializer, because it may be newer than the stored state.
/// </summary>
internal sealed class StateContracts : IContractResolver
{
    private const BindingFlags Own =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The resolver's cached contracts also serve events, so these protected methods make new ones.</summary>
    private static readonly MethodInfo NewContract = typeof(DefaultContractResolver).GetMethod("CreateContract", Own)!;
    private static readonly MethodInfo NewProperty = typeof(DefaultContractResolver).GetMethod("CreateProperty", Own)!;

    private readonly ConcurrentDictionary<Type, JsonContract> _contracts = [];
    private readonly JsonSerializer _silo;
    private readonly DefaultValues _defaults;
    private int _count;

    private StateContracts(JsonSerializerSettings silo)
    {
        _silo = JsonSerializer.CreateDefault(silo);
        _defaults = new(silo);
    }

    /// <summary>How many contracts it has made.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Returns null if the user's own code resolves the contracts.</summary>
    public static StateContracts? TryExtend(JsonSerializerSettings silo) =>
        JsonSerializer.CreateDefault(silo).ContractResolver is DefaultContractResolver resolver
        && ((Func<Type, JsonContract>)resolver.ResolveContract).Method.Module == NewContract.Module
            ? new(silo)
            : null;

    /// <summary>
    /// Whether a read calls a constructor with the stored values, and only then sets the other members.
    /// </summary>
    public static bool HasArguments(JsonObjectContract contract) =>
        contract.CreatorParameters.Count > 0
        && (contract.OverrideCreator is not null || contract.DefaultCreator is null);

    public static bool IsArgument(JsonObjectContract contract, JsonProperty member) =>
        contract.CreatorParameters.GetClosestMatchProperty(member.PropertyName!) is not null;

    /// <summary>Whether each field of the class stands behind a member that a read can set.</summary>
    public static bool SetsAllFields(JsonObjectContract contract) =>
        !MembersOf(contract.CreatedType)
            .OfType<FieldInfo>()
            .Except(
                contract
                    .Properties.Where(each => each is { Ignored: false, Writable: true })
                    .Select(MemberAccess.FindField)
            )
            .Any();

    public JsonContract ResolveContract(Type type) =>
        _contracts.GetOrAdd(type, static (type, self) => self.Create(type), this);

    /// <summary>Orleans' own types are made for its settings. A stream's subscriptions would only grow.</summary>
    public static bool IsOfOrleans(Type type) =>
        type.Assembly.GetName().Name is { } name
        && name.StartsWith("Orleans.", StringComparison.Ordinal)
        && type.Assembly.GetCustomAttribute<AssemblyProductAttribute>()
            ?.Product.StartsWith("Microsoft", StringComparison.Ordinal) == true;

    private static IEnumerable<MemberInfo> MembersOf(Type type)
    {
        for (var each = type; each is not null; each = each.BaseType)
        {
            foreach (var member in each.GetFields(Own).Concat<MemberInfo>(each.GetProperties(Own)))
                yield return member;
        }
    }

    private JsonContract Create(Type type)
    {
        Interlocked.Increment(ref _count);
        var contract = (JsonContract)Call(NewContract, type);
        if (contract is JsonArrayContract or JsonDictionaryContract)
            contract.OnDeserializingCallbacks.Insert(0, (collection, _) => MutableCollection.Clear(collection));
        switch (contract)
        {
            case JsonArrayContract list:
                DotNetCollections.KeepOrder(list);
                break;
            case JsonDictionaryContract { DefaultCreator: null }:
                contract.IsReference = false; // Newtonsoft.Json cannot read an immutable dictionary that has an $id
                break;
            case JsonObjectContract members when IsOfOrleans(type):
                foreach (var member in members.Properties)
                {
                    member.NullValueHandling ??= _silo.NullValueHandling;
                    member.DefaultValueHandling ??= _silo.DefaultValueHandling;
                }

                break;
            case JsonObjectContract members when DotNetCollections.TryStoreItems(members):
                break;
            case JsonObjectContract members:
                Extend(members, Nullable.GetUnderlyingType(type) ?? type);
                break;
        }

        return contract;
    }

    private object Call(MethodInfo method, params object[] arguments) =>
        method.Invoke(_silo.ContractResolver, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;

    private void Extend(JsonObjectContract contract, Type type)
    {
        if (!StoredMembers.IsOfDotNet(type) && contract.MemberSerialization != MemberSerialization.Fields)
        {
            // Orleans' binary serializer also creates such an object without a constructor.
            if (contract is { DefaultCreator: null, OverrideCreator: null, CreatorParameters: [] } && !type.IsAbstract)
                contract.DefaultCreator = () => RuntimeHelpers.GetUninitializedObject(type);
            foreach (var member in contract.Properties.Where(member => !member.Ignored))
            {
                // For a constructor with parameters, Orleans' serializer also reads all members.
                var isOurs = !member.Writable && !HasArguments(contract) && MemberAccess.CanRestore(member);
                if (!isOurs || !UnreadableMembers.TryRefuse(member, _silo))
                    MemberAccess.Restore(member, contract);
            }

            SkipComputed(contract);
            foreach (var member in MembersOf(type))
                AddIfMarked(contract, member);
        }

        foreach (var member in contract.Properties.Where(member => !member.Ignored))
            _defaults.Admit(contract, member);
        InitialValues.Protect(contract, this);
    }

    /// <summary>
    /// A read fills the collection that a getter returns. If stored members have all fields of the class, that could
    /// only overwrite one of them.
    /// </summary>
    private static void SkipComputed(JsonObjectContract contract)
    {
        if (!SetsAllFields(contract))
            return;
        foreach (var member in contract.Properties.Where(member => !member.Writable))
            member.ObjectCreationHandling ??= ObjectCreationHandling.Replace;
    }

    /// <summary>
    /// Adds a member that is not public, after the public ones. One with <c>[JsonIgnore]</c> is added too, so that its
    /// stored value does not count as unknown.
    /// </summary>
    private void AddIfMarked(JsonObjectContract contract, MemberInfo marked)
    {
        if (!marked.IsDefined(typeof(IdAttribute)) && !marked.IsDefined(typeof(JsonIgnoreAttribute)))
            return;
        var member = marked.Name.StartsWith('<')
            ? marked.DeclaringType!.GetProperty(StoredMembers.NameOf(marked), Own)
            : marked;
        if (member is null || member is PropertyInfo indexer && indexer.GetIndexParameters().Length > 0)
            return;

        // A public property may be declared again in a subclass, but each private member is one of its own.
        var isPublic = member is PropertyInfo { GetMethod.IsPublic: true };
        var known = contract.Properties.FirstOrDefault(each =>
            each.UnderlyingName == member.Name && (isPublic || each.DeclaringType == member.DeclaringType)
        );
        if (known is not null)
        {
            known.Readable |= member is PropertyInfo { CanRead: true };
            return;
        }

        var added = (JsonProperty)Call(NewProperty, member, contract.MemberSerialization);
        if (!added.Ignored && !MemberAccess.TryRestorePrivate(added))
            return;

        // A read ignores case, so it would take a field `roles` for the property `Roles`.
        while (
            contract.Properties.GetClosestMatchProperty(added.PropertyName!) is not null || IsArgument(contract, added)
        )
            added.PropertyName = $"_{added.PropertyName}";
        contract.Properties.Add(added);
    }
}
