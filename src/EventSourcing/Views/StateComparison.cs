using System.Collections;
using System.Reflection;

namespace GrainDb.Providers.Views;

/// <summary>
/// Compares a state with what its snapshot would restore. <c>LogStorage</c> never stores a state, so many have private
/// fields or setters, which JSON drops without an error.
/// </summary>
internal static class StateComparison
{
    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly string[] Comparers = ["Comparer", "KeyComparer", "ValueComparer"];

    /// <returns>The name of a member that differs, or null.</returns>
    public static string? FindDifference(object state, object? restored)
    {
        var compared = new Dictionary<object, object>(ReferenceEqualityComparer.Instance);
        var open = new Stack<Pair>([new(state, restored, state.GetType())]);
        while (open.TryPop(out var pair))
        {
            var (left, right, member) = pair;
            if (ReferenceEquals(left, right))
                continue;
            if (left is null || right is null)
                return NameOf(member);

            var type = left.GetType();
            if ((left is GrainReference || (IsOfDotNet(type) && !type.IsGenericType)) && left.Equals(right))
                continue;
            if (type.IsPrimitive || left is string or Pointer or GrainReference || type != right.GetType())
                return NameOf(member);
            if (!type.IsValueType && !compared.TryAdd(left, right))
            {
                // An object in two places must be restored as one, or a later event would change only one of them.
                if (!ReferenceEquals(compared[left], right) && left is not Array { Length: 0 })
                    return NameOf(member);
                continue;
            }

            foreach (var part in Items(left, right, member).Concat(Fields(left, right, member)))
                open.Push(part);
        }

        return null;
    }

    private static IEnumerable<Pair> Items(object left, object right, MemberInfo member)
    {
        if (left is not IEnumerable items)
            yield break;
        foreach (var comparer in Comparers.Select(left.GetType().GetProperty).OfType<PropertyInfo>())
            yield return new(comparer.GetValue(left), comparer.GetValue(right), member);

        if (left is IDictionary map && right is IDictionary restored)
        {
            // The order of a hash table can differ.
            yield return new(map.Count, restored.Count, member);
            foreach (var key in map.Keys)
                yield return restored.Contains(key) ? new(map[key], restored[key], member) : new(key, null, member);
            yield break;
        }

        object?[] mine = [.. items];
        object?[] theirs = [.. (IEnumerable)right];
        yield return new(mine.Length, theirs.Length, member);
        foreach (var (one, other) in mine.Zip(theirs))
            yield return new(one, other, member);
    }

    /// <summary>The fields of .NET's collections also tell their past, such as a capacity. Only items count.</summary>
    private static IEnumerable<Pair> Fields(object left, object right, MemberInfo member)
    {
        for (var type = left.GetType(); type is not null; type = type.BaseType)
        {
            var isOfDotNet = IsOfDotNet(type);
            if (isOfDotNet && left is IEnumerable)
                yield break;
            foreach (var field in type.GetFields(OwnFields))
            {
                if (isOfDotNet || !field.IsDefined(typeof(NonSerializedAttribute)))
                    yield return new(
                        field.GetValue(left),
                        field.GetValue(right),
                        isOfDotNet || type.IsEnum ? member : field
                    );
            }
        }
    }

    private static bool IsOfDotNet(Type type) =>
        type.Namespace is { } name && (name == "System" || name.StartsWith("System.", StringComparison.Ordinal));

    /// <summary>The field behind a property has that name in angle brackets.</summary>
    private static string NameOf(MemberInfo member) =>
        member is FieldInfo ? $"{member.DeclaringType!.Name}.{member.Name.TrimStart('<').Split('>')[0]}" : member.Name;

    private sealed record Pair(object? Left, object? Right, MemberInfo Member);
}
