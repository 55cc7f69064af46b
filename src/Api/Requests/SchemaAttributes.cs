using System.Text.Json;

namespace GrainDb.Api.Requests;

// What the OpenAPI document cannot derive from C# types. These attributes change neither parsing nor answers.

/// <summary>The code that writes this answer leaves out the members that are null.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class OmitsNullsAttribute : Attribute
{
    /// <summary>A member that can be absent, and can also be null.</summary>
    public string? AlsoNull { get; set; }
}

/// <summary>All values of a string. A generated client refuses others, so a set that grows often has none.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class ClosedSetAttribute : Attribute
{
    /// <summary>Takes the values, separated by spaces, so that several members can share a constant.</summary>
    public ClosedSetAttribute(string words) => Values = words.Split(' ');

    /// <summary>Takes the names of an enum, in camelCase.</summary>
    public ClosedSetAttribute(Type names) =>
        Values = [.. Enum.GetNames(names).Select(JsonNamingPolicy.CamelCase.ConvertName)];

    public IReadOnlyList<string> Values { get; }
}

/// <summary>The JSON of this type or member looks like that of one of these types.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Property)]
internal sealed class ShapesAttribute(params Type[] types) : Attribute
{
    public IReadOnlyList<Type> Types { get; } = types;
}
