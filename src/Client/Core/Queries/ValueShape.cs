using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Nodes;

namespace GrainDb.Client.Core.Queries;

/// <summary>How a serializer stores the values of one type at one place. Thread-safe.</summary>
internal abstract class ValueShape(Type type)
{
    private readonly ConcurrentDictionary<MemberInfo, NamedMember?> _members = new();

    /// <summary>A failed trial costs an exception, so the next query does not repeat it.</summary>
    private readonly ConcurrentDictionary<string, bool> _unreadable = new(StringComparer.Ordinal);

    public Type Declared => type;

    /// <summary>The type without <see cref="Nullable{T}"/>.</summary>
    public Type Plain { get; } = Nullable.GetUnderlyingType(type) ?? type;

    public ScalarForm Scalars => field ??= new(this);

    /// <summary>Whether a read ignores the case of names.</summary>
    public virtual bool IgnoresCase => false;

    /// <summary>Whether an object that occurs twice is stored once, and then as a <c>$ref</c>.</summary>
    public virtual bool HasRefs => false;

    /// <summary>Of a grain or its id: the paths of the parts that identify it, the most telling first.</summary>
    public virtual string[] IdParts => [];

    /// <summary>Null unless the values are keys of the client.</summary>
    public virtual KeyForms? KeyForms => null;

    /// <summary>The stored members that a read passes to the constructor.</summary>
    public virtual IEnumerable<(string Name, Type Type)> Arguments => [];

    /// <summary>Whether the serializer stores the values by their members or items.</summary>
    public virtual bool HasParts => false;

    /// <summary>Whether a read takes only an object, or null. An <c>object</c> of C# can be any JSON.</summary>
    public bool NeedsObject =>
        HasParts
        && (
            Plain.IsAssignableTo(typeof(IEnumerable))
                ? Try(FindItems) is { Keys: not null }
                : Plain.IsValueType || !Expressions.IsOfFramework(Plain)
        );

    /// <summary>Of an abstract type, which no trial can create: the classes below it.</summary>
    public ValueShape[] Subclasses =>
        field ??= [.. FindSubclasses(Plain).Select(each => Try(() => ShapeOfClass(each))).OfType<ValueShape>()];

    /// <summary>Runs a user's constructor, getter or converter on a value that it may refuse.</summary>
    public static T? Try<T>(Func<T?> trial)
    {
        try
        {
            return trial();
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return default;
        }
    }

    /// <summary>Null unless the member is stored under a name.</summary>
    public NamedMember? FindMember(MemberInfo member) => _members.GetOrAdd(member, Describe);

    /// <summary>Null unless the values are lists or dictionaries.</summary>
    public virtual StoredItems? FindItems() => null;

    public abstract JsonNode? Write(object value);

    /// <summary>Reads a value. It may lack required members.</summary>
    public abstract object? Read(string json);

    /// <summary>What a read of JSON without a user's constants gives; null if it fails.</summary>
    public object? TryRead(string json)
    {
        var value = _unreadable.ContainsKey(json) ? null : Try(() => Read(json));
        if (value is null)
            _unreadable[json] = true;
        return value;
    }

    protected virtual NamedMember? Describe(MemberInfo member) => null;

    protected virtual ValueShape? ShapeOfClass(Type below) => null;

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "No read creates a class that was trimmed.")]
    private static Type[] FindSubclasses(Type declared) =>
        declared.IsAbstract && !Expressions.IsOfFramework(declared)
            ? Array.FindAll(Try(() => declared.Assembly.GetTypes()) ?? [], each =>
                !each.IsAbstract && each.IsAssignableTo(declared)
            )
            : [];
}

/// <summary>A member as it is stored.</summary>
/// <param name="Name">Its name in JSON.</param>
/// <param name="Shape">Of its values.</param>
/// <param name="Get">Gets it from an object; null if a read does not set it, or fails without it.</param>
/// <param name="LeftOut">What it counts as where it is missing, if no object can tell.</param>
internal sealed record NamedMember(string Name, ValueShape Shape, Func<object, object?>? Get, object? LeftOut)
{
    /// <summary>Whether the name of another member differs only in case.</summary>
    public bool HasTwin { get; init; }

    /// <summary>The stored values that a read passes over, so that the member keeps its initial value.</summary>
    public object?[] Unset { get; init; } = [];
}

/// <summary>The elements of a list, or the values of a dictionary with the type of its keys.</summary>
internal sealed record StoredItems(ValueShape Values, Type? Keys);

/// <summary>
/// A part of another value: its count, a key of its items, or a part of its id. Only a count is read.
/// </summary>
internal sealed class PartShape(Type type, Func<object, JsonNode?> write) : ValueShape(type)
{
    public override JsonNode? Write(object value) => write(value);

    public override object? Read(string json) => Plain == typeof(int) ? (int?)JsonNode.Parse(json) : null;
}
