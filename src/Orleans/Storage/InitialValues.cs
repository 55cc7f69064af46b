using System.Reflection;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>
/// A read fills the object that a member's initializer has made, which keeps a collection's comparer, and the initial
/// values of absent members. But with <c>Balance = Money.Zero</c> it would change that object for every grain. So this
/// compares two new instances of a class, and has a read replace what it must not fill.
/// </summary>
internal static class InitialValues
{
    public static void Protect(JsonObjectContract contract, IContractResolver contracts)
    {
        if (contract.DefaultCreator is not { } create)
            return;

        // Only at the first read, because it needs the contracts of the members, and a class can contain itself.
        var once = new Lazy<bool>(() =>
        {
            if (TryGet(create) is { } one && TryGet(create) is { } other)
                Compare(one, other, contracts, new(ReferenceEqualityComparer.Instance), depth: 0);
            return true;
        });
        contract.OnDeserializingCallbacks.Add((_, _) => _ = once.Value);
    }

    private static void Compare(object one, object other, IContractResolver contracts, HashSet<object> seen, int depth)
    {
        // A getter can make a new object with the same getter, without end.
        const int MaxDepth = 8;
        if (
            depth == MaxDepth
            || !seen.Add(one)
            || contracts.ResolveContract(one.GetType()) is not JsonObjectContract own
        )
            return;
        var fields = new Dictionary<object, FieldInfo>(ReferenceEqualityComparer.Instance);
        foreach (var member in own.Properties)
        {
            if (
                member
                    is not { Ignored: false, Readable: true, ObjectCreationHandling: null, ValueProvider: { } values }
                || TryGet(() => values.GetValue(one)) is not ({ } first and not (ValueType or string))
            )
                continue;
            var second = TryGet(() => values.GetValue(other));

            // After `Sender = Receiver = new()`, a read would fill one object twice.
            var isShared =
                ReferenceEquals(first, second)
                || (
                    MemberAccess.FindField(member) is { } field
                    && !fields.TryAdd(first, field)
                    && fields[first] != field
                );
            if (isShared || (member.Writable && NeedsNewObject(member, first, contracts)))
                member.ObjectCreationHandling = ObjectCreationHandling.Replace;
            else if (member.Writable && first.GetType() == second?.GetType())
                Compare(first, second, contracts, seen, depth + 1);
        }
    }

    /// <summary>
    /// The initial value has a subclass, which the stored one may lack, or has fields that only its constructor sets.
    /// A constructor that would not get all its arguments is no help.
    /// </summary>
    private static bool NeedsNewObject(JsonProperty member, object initial, IContractResolver contracts)
    {
        if (contracts.ResolveContract(initial.GetType()) is not JsonObjectContract contract)
            return false;
        if (!StateContracts.HasArguments(contract))
            return initial.GetType() != member.PropertyType && !member.PropertyType!.IsAbstract;
        return !StateContracts.SetsAllFields(contract)
            && contract.CreatorParameters.All(each =>
                contract.Properties.GetClosestMatchProperty(each.PropertyName!) is { Ignored: false }
            );
    }

    /// <summary>The user's code may refuse an object that nobody has filled.</summary>
    private static object? TryGet(Func<object?> get)
    {
        try
        {
            return get();
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null;
        }
    }
}
