using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client.Core.Members;

/// <summary>The members that System.Text.Json knows of a type.</summary>
internal sealed class SystemJsonContract : MemberContract
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, SystemJsonContract> Known = [];

    private readonly JsonTypeInfo _info;

    /// <summary>Our own converters hide the members of a type, and its elements.</summary>
    private readonly JsonTypeInfo _parts;
    private readonly Lazy<MemberContract?> _items;

    private SystemJsonContract(JsonTypeInfo info)
    {
        _info = info;
        _parts = Reflected?.Describe(info.Type, Options) ?? info;
        if (_parts.ElementType is not null && Nullable.GetUnderlyingType(info.Type) is { } plain)
            _parts = Reflected?.Describe(plain, Options) ?? Options.GetTypeInfo(plain);
        Kind = _parts.Kind switch
        {
            JsonTypeInfoKind.Object => ContractKind.Members,
            JsonTypeInfoKind.Enumerable => ContractKind.List,
            JsonTypeInfoKind.Dictionary => ContractKind.Dictionary,
            JsonTypeInfoKind.Union => ContractKind.Union,
            _ => ContractKind.Opaque,
        };

        // The serializer fills no extension data that lacks a setter.
        HasExtensionData =
            Kind == ContractKind.Members
            && _parts.Properties.Any(member => member is { IsExtensionData: true, Set: not null });
        TypeMember =
            info.Converter is ValueJson.INamesClasses
                ? Subclasses.TypeMember
                : info.PolymorphismOptions?.TypeDiscriminatorPropertyName;
        _items = new(() => Kind is ContractKind.List or ContractKind.Dictionary ? Describe(_parts.ElementType!) : null);
    }

    public override Type Type => _parts.Type;

    public override ContractKind Kind { get; }

    public override MemberContract? Items => _items.Value;

    public override bool IgnoresCase => Options.PropertyNameCaseInsensitive;

    public override bool HasRefs => Options.ReferenceHandler is { } handler && handler != ReferenceHandler.IgnoreCycles;

    public override bool HasExtensionData { get; }

    public override string? TypeMember { get; }

    public override bool TakesLateTypeMember =>
        _info.Converter is ValueJson.INamesClasses ? HasExtensionData : Options.AllowOutOfOrderMetadataProperties;

    private JsonSerializerOptions Options => _info.Options;

    private ValueJson.IReflected? Reflected => Options.TypeInfoResolver as ValueJson.IReflected;

    /// <param name="info">It has been used, so that it no longer changes.</param>
    public static SystemJsonContract Of(JsonTypeInfo info) => Known.GetValue(info, each => new(each));

    public override string Rewrite(ReadOnlySpan<byte> json) =>
        JsonSerializer.Serialize(JsonSerializer.Deserialize(json, _info), _info);

    public override MemberContract? Classify(Utf8JsonReader reader)
    {
        if (Kind != ContractKind.Union && _info.PolymorphismOptions is null)
            return null;
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
            return null;
        var own = _info.Type == Type ? _info : Options.GetTypeInfo(Type); // without Nullable
        if (own.TypeClassifier is { } classify)
            return classify(ref reader) is { } found ? Describe(found) : null;
        if (Kind != ContractKind.Union)
            return null;

        // Without a classifier, a read takes an array or an object only if a single case is written so.
        var isArray = reader.TokenType == JsonTokenType.StartArray;
        return own
            .UnionCases.Select(each => Describe(each.CaseType))
            .FirstOrDefault(each => each is not null && each.Kind == ContractKind.List == isArray);
    }

    protected override IEnumerable<KnownMember> DescribeMembers() =>
        _parts
            .Properties.Where(member => !member.IsExtensionData)
            .Select(member => new KnownMember(member.Name, Describe(member)))
            .Concat(Reflected?.FindIgnoredFields(_parts).Select(name => new KnownMember(name, Contract: null)) ?? []);

    protected override MemberContract? FindClass(string name)
    {
        if (_info.Converter is not ValueJson.INamesClasses own)
            return FindListedClass(name) is { } listed ? Of(Options.GetTypeInfo(listed)) : null;

        // The declared class writes no name. So its own, which a reader of its base class needs, must be carried.
        return own.FindClass(name) is { } found && found != Type ? Of(Options.GetTypeInfo(found)) : null;
    }

    private Type? FindListedClass(string name)
    {
        foreach (var listed in _info.PolymorphismOptions!.DerivedTypes)
        {
            if (Convert.ToString(listed.TypeDiscriminator, CultureInfo.InvariantCulture) == name)
                return listed.DerivedType;
        }

        return null;
    }

    /// <summary>A member that is only written is computed anew, and one that is only read is never written.</summary>
    private SystemJsonContract? Describe(JsonPropertyInfo member)
    {
        if (member.Get is null || !ValueJson.IsRead(member, _parts))
            return null;
        return member.CustomConverter switch
        {
            null => Describe(member.PropertyType),
            ValueJson.IStandsIn ours => Describe(ours.Declared),
            _ => null,
        };
    }

    private SystemJsonContract? Describe(Type type) =>
        Options.TryGetTypeInfo(type, out var info) && Of(info) is { Kind: not ContractKind.Opaque } contract
            ? contract
            : null;
}
