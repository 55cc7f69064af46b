using System.Reflection;
using System.Text.Json.Nodes;

namespace GrainDb.Shared.Queries;

/// <summary>How a serializer stores the values of one type at one place.</summary>
internal abstract class ValueShape(Type type)
{
    public Type Declared => type;

    /// <summary>The type without <see cref="Nullable{T}"/>.</summary>
    public Type Plain => Nullable.GetUnderlyingType(type) ?? type;

    /// <summary>Null unless the member is stored under a name.</summary>
    public abstract NamedMember? FindMember(MemberInfo member);

    /// <summary>Null unless the values are lists.</summary>
    public abstract ValueShape? FindElements();

    public abstract JsonNode? Write(object value);

    /// <summary>What a read of this JSON gives; null if it fails.</summary>
    public object? TryRead(string json)
    {
        try
        {
            return Read(json);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null; // a required member, or a constructor that checks its arguments
        }
    }

    protected abstract object? Read(string json);
}

/// <summary>A member as it is stored.</summary>
/// <param name="Name">Its name in JSON.</param>
/// <param name="Shape">Of its values.</param>
/// <param name="MayBeLeftOut">Whether stored objects can lack it.</param>
/// <param name="Get">Gets it from an object; null if a read does not set it, because it is computed.</param>
internal sealed record NamedMember(string Name, ValueShape Shape, bool MayBeLeftOut, Func<object, object?>? Get);
