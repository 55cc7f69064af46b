using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Client.Core.Values;
using GrainDb.Shared;
using Newtonsoft.Json.Linq;
using static GrainDb.Providers.Storage.StoredMembers;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Compares a value with what a serializer restores of it. JSON drops private fields and setters without an error, and
/// a comparison of the bytes would miss just that.
/// </summary>
internal static class StateComparison
{
    /// <summary>A getter can make a new object with the same getter, without end.</summary>
    private const int MaxComputed = 4;

    private const int MaxNamedKeyLength = 100;

    /// <returns>The name of a member that differs, with both types if they differ too; or null.</returns>
    public static string? FindDifference(object state, object? restored, StoredAs kind = StoredAs.Snapshot)
    {
        var compared = new Dictionary<object, object>(ReferenceEqualityComparer.Instance);
        var open = new Stack<Pair>([new(state, restored, state.GetType(), Computed: 0)]);
        while (open.TryPop(out var pair))
        {
            var (left, right) = (pair.Left!, pair.Right!);
            if (CompareWhole(left, right, kind) is { } isEqual)
            {
                if (!isEqual)
                    return pair.Describe();
            }
            else if (left is ValueType || compared.TryAdd(left, right))
            {
                var members = Of(left.GetType(), kind);
                foreach (var part in Items(pair, members, kind).Concat(Members(pair, members)))
                    open.Push(part);
            }
            else if (
                kind != StoredAs.Event
                && !ReferenceEquals(compared[left], right)
                && left is not Array { Length: 0 }
            )
                return pair.Name; // an object in two places came back as two, and a change would reach only one
        }

        return null;
    }

    /// <returns>Null if their parts decide.</returns>
    private static bool? CompareWhole(object? left, object? right, StoredAs kind)
    {
        if (ReferenceEquals(left, right) || left is null || right is null)
            return ReferenceEquals(left, right);
        var type = left.GetType();
        if (type.IsPrimitive || left is string or Enum or Pointer or GrainReference)
            return left.Equals(right);
        if (IsOfDotNet(type) && (!type.IsGenericType || left is IEnumerable) && left.Equals(right))
            return true;
        return (left, right) switch
        {
            (JsonElement one, JsonElement other) => JsonElement.DeepEquals(one, other),
            (JsonNode one, JsonNode other) => JsonNode.DeepEquals(one, other),
            (JToken one, JToken other) => JToken.DeepEquals(one, other),
            (ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) => one.Span.SequenceEqual(other.Span),

            // Behind an interface, the serializer chooses the collection.
            (IEnumerable, IEnumerable and not string)
                when kind != StoredAs.Snapshot && IsOfDotNet(type) && IsOfDotNet(right.GetType()) => null,
            _ when type != right.GetType() => false,
            (Exception one, Exception other) when kind != StoredAs.Snapshot => one.Message == other.Message,
            _ => null,
        };
    }

    private static IEnumerable<Pair> Items(Pair pair, StoredMembers members, StoredAs kind)
    {
        if (
            pair is not { Left: IEnumerable left, Right: IEnumerable right }
            || (left is byte[] bytes && right is byte[] others && bytes.AsSpan().SequenceEqual(others))
        )
            yield break;
        foreach (var (one, other) in members.Comparers.Zip(Of(right.GetType(), kind).Comparers))
            yield return pair.With(ComparerOf(one, left), ComparerOf(other, right));

        // The order of a hash table can differ.
        if (left is IDictionary map && right is IDictionary restored && map.Keys.Cast<object>().All(restored.Contains))
        {
            yield return pair.With(map.Count, restored.Count);
            foreach (var key in map.Keys)
                yield return pair.With(map[key], restored[key]) with
                {
                    Key = pair.Key ?? key,
                };
            yield break;
        }

        object?[] mine = [.. left];
        object?[] theirs = [.. right];
        yield return pair.With(mine.Length, theirs.Length);
        foreach (var (one, other) in mine.Zip(theirs))
            yield return pair.With(one, other);
    }

    /// <summary>The default comparer of strings acts as the ordinal one.</summary>
    private static object? ComparerOf(PropertyInfo property, object collection) =>
        property.GetValue(collection) is var comparer
        && comparer is IEqualityComparer<string?> ofTexts
        && StringComparer.IsWellKnownOrdinalComparer(ofTexts, out var ignoresCase)
        && !ignoresCase
            ? StringComparer.Ordinal
            : comparer;

    private static IEnumerable<Pair> Members(Pair pair, StoredMembers members)
    {
        foreach (var field in members.Data)
            yield return pair.With(field.GetValue(pair.Left), field.GetValue(pair.Right), field);
        if (
            pair.Computed == MaxComputed
            || members.Doubtful.TrueForAll(field =>
                CompareWhole(field.GetValue(pair.Left), field.GetValue(pair.Right), StoredAs.Snapshot) == true
            )
        )
            yield break;

        foreach (var getter in members.Getters)
        {
            // The second read tells a getter that asks a clock, or makes a new object.
            var (left, right, again) = (Read(getter, pair.Left), Read(getter, pair.Right), Read(getter, pair.Left));
            if (left is not (ValueType or string) || left.Equals(again))
                yield return pair.With(left, right, getter) with
                {
                    Computed = pair.Computed + (ReferenceEquals(left, again) ? 0 : 1),
                };
        }
    }

    private static object? Read(PropertyInfo getter, object? target)
    {
        try
        {
            return getter.GetValue(target);
        }
        catch (TargetInvocationException exception)
        {
            return exception.InnerException?.GetType().Name;
        }
    }

    /// <summary>Such as "an Int32", "a Guid" or "null".</summary>
    private static string NameTypeOf(object? value)
    {
        if (value is null)
            return "null";
        var name = ValueJson.NameOf(value.GetType());
        return name is ['A' or 'E' or 'I' or 'O', ..] ? $"an {name}" : $"a {name}";
    }

    private readonly record struct Pair(object? Left, object? Right, MemberInfo Member, int Computed)
    {
        /// <summary>The key of the entry in which the values lie, if the member is a dictionary.</summary>
        public object? Key { get; init; }

        public string Name =>
            (Member is Type ? Member.Name : $"{Member.DeclaringType!.Name}.{NameOf(Member)}")
            + (Key is string { Length: <= MaxNamedKeyLength } key ? PathSyntax.Quote(key) : "");

        /// <summary>It names no value, because the message is logged.</summary>
        public string Describe() =>
            Left?.GetType() == Right?.GetType()
                ? Name
                : $"{Name}: {NameTypeOf(Left)} comes back as {NameTypeOf(Right)}";

        /// <summary>A part of one of .NET's types goes by the name of the user's member.</summary>
        public Pair With(object? left, object? right, MemberInfo? part = null) =>
            part is null || IsOfDotNet(part.DeclaringType!)
                ? new(left, right, Member, Computed) { Key = Key }
                : new(left, right, part, Computed);
    }
}
