using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Shared.Values;

namespace GrainDb.Shared.Queries;

/// <summary>What System.Text.Json makes of a type.</summary>
/// <param name="info">The type.</param>
/// <param name="mayLackAny">Whether every member gets a default, and not only those that it can leave out.</param>
internal sealed class SystemJsonShape(JsonTypeInfo info, bool mayLackAny) : ValueShape(info.Type)
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, JsonTypeInfo> Described = [];

    /// <summary>Our own converters hide the members of a type, and its elements.</summary>
    private JsonTypeInfo Parts =>
        info.Options.TypeInfoResolver is ValueJson.IReflected reflected
            ? Described.GetValue(info, _ => reflected.Describe(Plain, info.Options))
        : Plain == Declared ? info
        : info.Options.GetTypeInfo(Plain);

    /// <summary>The handling of numbers does not reach into an object.</summary>
    private bool HasScalars => ((SystemJsonShape?)FindElements() ?? this).Parts.Kind == JsonTypeInfoKind.None;

    public override NamedMember? FindMember(MemberInfo member)
    {
        var (parts, options) = (Parts, info.Options);
        var usualName = options.PropertyNamingPolicy?.ConvertName(member.Name) ?? member.Name;
        var found = parts.Properties.FirstOrDefault(each =>
            each.AttributeProvider is MemberInfo known ? known.Name == member.Name : each.Name == usualName
        );
        if (
            found is not { Get: not null, IsExtensionData: false }
            || (found.Set is null && options.IgnoreReadOnlyProperties)
        )
            return null;
        if (
            (found.NumberHandling ?? parts.NumberHandling) is { } numbers
            && new SystemJsonShape(options.GetTypeInfo(found.PropertyType), mayLackAny).HasScalars
        )
            options = new(options) { NumberHandling = numbers };
        if (found.CustomConverter is { } converter)
            (options = new(options)).Converters.Insert(0, converter);
        var mayBeLeftOut =
            mayLackAny
            || found.ShouldSerialize is not null
            || options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault
            || (options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingNull && found.IsGetNullable);
        return new(
            found.Name,
            new SystemJsonShape(options.GetTypeInfo(found.PropertyType), mayLackAny),
            mayBeLeftOut,
            found is { Set: null, AssociatedParameter: null } ? null : found.Get
        );
    }

    public override ValueShape? FindElements() =>
        Parts is { Kind: JsonTypeInfoKind.Enumerable, ElementType: { } element }
            ? new SystemJsonShape(info.Options.GetTypeInfo(element), mayLackAny)
            : null;

    public override JsonNode? Write(object value) => JsonSerializer.SerializeToNode(value, info);

    protected override object? Read(string json) => JsonSerializer.Deserialize(json, info);
}
