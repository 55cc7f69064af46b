using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client.Core.Queries;

/// <summary>What System.Text.Json makes of a type.</summary>
internal sealed class SystemJsonShape : ValueShape
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, SystemJsonShape> Known = [];

    private readonly JsonTypeInfo _info;

    private SystemJsonShape(JsonTypeInfo info)
        : base(info.Type) => _info = info;

    public override bool IgnoresCase => Options.PropertyNameCaseInsensitive;

    public override bool HasRefs => Options.ReferenceHandler is { } handler && handler != ReferenceHandler.IgnoreCycles;

    /// <summary>Orleans stores a grain as its id and its interface.</summary>
    public override string[] IdParts =>
        field ??=
            Options.Converters.FirstOrDefault(each => each.CanConvert(Plain))?.GetType().FullName
            == "Orleans.Serialization.GrainReferenceConverter"
                ? ["[0]"]
                : [];

    public override KeyForms? KeyForms =>
        field ??= KeyForms.Of(this, Options.PropertyNamingPolicy?.ConvertName("Bytes") ?? "Bytes");

    public override IEnumerable<(string Name, Type Type)> Arguments =>
        Lenient
            .Properties.Where(each => each.AssociatedParameter is not null)
            .Select(each => (each.Name, each.PropertyType));

    public override bool HasParts => Parts.Kind != JsonTypeInfoKind.None;

    private JsonSerializerOptions Options => _info.Options;

    /// <summary>Our own converters hide the members of a type, and its elements.</summary>
    private JsonTypeInfo Parts =>
        field ??=
            Options.TypeInfoResolver is ValueJson.IReflected reflected ? reflected.Describe(Plain, Options)
            : Plain == Declared ? _info
            : Options.GetTypeInfo(Plain);

    private JsonTypeInfo Lenient =>
        field ??= (Parts.Kind == JsonTypeInfoKind.Object ? Try(WithoutRequired) : null) ?? _info;

    /// <summary>The handling of numbers does not reach into an object.</summary>
    private bool HasScalars => !(FindItems()?.Values ?? this).HasParts;

    public static SystemJsonShape Of(JsonTypeInfo info) => Known.GetValue(info, each => new(each));

    public override StoredItems? FindItems() =>
        Parts is { Kind: JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary, ElementType: { } element }
            ? new(Of(Options.GetTypeInfo(element)), Parts.KeyType)
            : null;

    public override JsonNode? Write(object value) => JsonSerializer.SerializeToNode(value, _info);

    public override object? Read(string json) => JsonSerializer.Deserialize(json, Lenient);

    protected override ValueShape ShapeOfClass(Type below) => Of(Options.GetTypeInfo(below));

    protected override NamedMember? Describe(MemberInfo member)
    {
        if (KeyForms is { HasText: true }) // the converter of a nullable member does not show in Parts
            return null;
        var usualName = member.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name
            ?? Options.PropertyNamingPolicy?.ConvertName(member.Name)
            ?? member.Name;
        JsonPropertyInfo? found;
        lock (Parts) // a description that was never used fills its list at the first look
            found = Parts.Properties.FirstOrDefault(each =>
                each.AttributeProvider is MemberInfo known ? known.Name == member.Name : each.Name == usualName
            );
        if (
            found is not { Get: not null, IsExtensionData: false }
            || (found.Set is null && Options.IgnoreReadOnlyProperties)
        )
            return null;
        var shape = ShapeOf(found, member);
        var creation = found.ObjectCreationHandling
            ?? Parts.PreferredPropertyObjectCreationHandling
            ?? Options.PreferredObjectCreationHandling;
        var isRead =
            found is not { Set: null, AssociatedParameter: null }
            || (creation == JsonObjectCreationHandling.Populate && shape.HasParts);
        var omitsDefault =
            found.ShouldSerialize is not null
            || Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault;

        // A read fails without a required member, so such a value must not match.
        return found.IsRequired
            ? new(found.Name, shape, Get: null, LeftOut: null)
            : new(
                found.Name,
                shape,
                isRead ? found.Get : null,
                isRead || omitsDefault
                    ? found.AssociatedParameter?.DefaultValue ?? Expressions.DefaultOf(shape.Declared)
                    : null
            );
    }

    private SystemJsonShape ShapeOf(JsonPropertyInfo found, MemberInfo member)
    {
        // Our reflection declares a member without a setter as an object, so that a read can skip it.
        var options = Options;
        if (found.PropertyType == typeof(object) && found.AttributeProvider is null)
            return Of(options.GetTypeInfo((member as PropertyInfo)?.PropertyType ?? ((FieldInfo)member).FieldType));
        if (
            (found.NumberHandling ?? Parts.NumberHandling) is { } numbers
            && Of(options.GetTypeInfo(found.PropertyType)).HasScalars
        )
            options = new(options) { NumberHandling = numbers };
        if (found.CustomConverter is { } converter)
            (options = new(options)).Converters.Insert(0, converter);
        options.MakeReadOnly();
        return Of(options.GetTypeInfo(found.PropertyType));
    }

    private JsonTypeInfo? WithoutRequired()
    {
        var own = Options.TypeInfoResolver is ValueJson.IReflected reflected
            ? reflected.Describe(Plain, Options)
            : Options.TypeInfoResolver?.GetTypeInfo(Plain, Options);
        foreach (var member in own?.Properties ?? [])
            member.IsRequired = false;
        return own;
    }
}
