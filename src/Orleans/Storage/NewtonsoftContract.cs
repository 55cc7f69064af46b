using System.Text;
using GrainDb.Client.Core.Members;
using GrainDb.Client.Core.Queries;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>The members that Newtonsoft.Json knows of a type.</summary>
internal sealed class NewtonsoftContract : MemberContract
{
    private readonly NewtonsoftTypes _types;
    private readonly JsonContract _contract;
    private readonly bool _hasConverter;

    public NewtonsoftContract(Type type, NewtonsoftTypes types)
    {
        _types = types;
        _contract = types.Serializer.ContractResolver.ResolveContract(type);
        Type = Nullable.GetUnderlyingType(type) ?? type;
        _hasConverter =
            (_contract.Converter ?? _contract.InternalConverter) is not null
            || types.Serializer.Converters.Any(converter => converter.CanConvert(type));
        Kind = _contract switch
        {
            _ when _hasConverter || type == typeof(object) => ContractKind.Opaque,
            JsonContainerContract { ItemConverter: not null } => ContractKind.Opaque,
            JsonObjectContract => ContractKind.Members,
            JsonArrayContract { IsMultidimensionalArray: false } => ContractKind.List,
            JsonDictionaryContract => ContractKind.Dictionary,
            _ => ContractKind.Opaque,
        };
    }

    public override Type Type { get; }

    public override ContractKind Kind { get; }

    public override MemberContract? Items => ItemContract;

    public NewtonsoftContract? ItemContract =>
        field ??= (Kind, _contract) switch
        {
            (ContractKind.List, JsonArrayContract list) => Describe(list.CollectionItemType),
            (ContractKind.Dictionary, JsonDictionaryContract pairs) => Describe(pairs.DictionaryValueType),
            _ => null,
        };

    public override bool IgnoresCase => true;

    public override bool HasRefs => true;

    public override bool HasExtensionData => _contract is JsonObjectContract { ExtensionDataSetter: not null };

    public override string? TypeMember => _hasConverter || IsPlainJson ? null : "$type";

    /// <summary>Whether it is a <c>JToken</c>, in which <c>$id</c> and <c>$ref</c> are data.</summary>
    public bool IsPlainJson => _contract is JsonLinqContract;

    public bool IsCollection => Kind is ContractKind.List or ContractKind.Dictionary;

    /// <summary>Whether it is a collection that a read can create.</summary>
    public bool CanCreateEmpty() =>
        IsCollection
        && ValueShape.Try(() =>
            JsonConvert.DeserializeObject(Kind == ContractKind.List ? "[]" : "{}", Type, _types.Settings)
        )
            is not null;

    public override string Rewrite(ReadOnlySpan<byte> json) =>
        JsonConvert.SerializeObject(
            JsonConvert.DeserializeObject(Encoding.UTF8.GetString(json), Type, _types.Settings),
            Type,
            _types.Settings
        );

    /// <summary>The contract of a value that may name its class.</summary>
    public NewtonsoftContract OfClass(string? name) =>
        (name is null || TypeMember is null ? null : _types.Find(name)) ?? this;

    /// <summary>Describes a name in a JSON object of this class. The contract is null for an opaque value.</summary>
    public (NewtonsoftContract? Contract, SetBy SetBy) Describe(string name)
    {
        if (Kind != ContractKind.Members)
            return (Kind == ContractKind.List ? this : ItemContract, SetBy.Both);
        var own = (JsonObjectContract)_contract;
        if (own.Properties.GetClosestMatchProperty(name) is { } member)
            return (ContractOf(member), MemberAccess.WhoSets(own, member));
        var isRead = HasExtensionData || name.StartsWith('$') || own.CreatorParameters.Contains(name);
        return (null, isRead ? SetBy.Both : SetBy.Unknown);
    }

    protected override IEnumerable<KnownMember> DescribeMembers()
    {
        var own = (JsonObjectContract)_contract;
        return own
            .Properties.Select(member => new KnownMember(
                member.PropertyName!,
                IsStored(member) ? ContractOf(member) : null
            ))
            .Concat(
                own.CreatorParameters.Select(each => new KnownMember(each.PropertyName!, Contract: null))
                    .ExceptBy(
                        own.Properties.Select(member => member.PropertyName),
                        each => each.Name,
                        StringComparer.OrdinalIgnoreCase
                    )
            );

        // A collection without a setter is filled, but a computed one is written anew from other members.
        bool IsStored(JsonProperty member) =>
            member is { Ignored: false, Readable: true }
            && (MemberAccess.WhoSets(own, member) != SetBy.Neither || MemberAccess.FindField(member) is not null);
    }

    protected override MemberContract? FindClass(string name) => _types.Find(name);

    private NewtonsoftContract? ContractOf(JsonProperty member) =>
        member is { Converter: null, ItemConverter: null } ? Describe(member.PropertyType) : null;

    private NewtonsoftContract? Describe(Type? type) =>
        _types.Of(type ?? typeof(object)) is { _contract: not (JsonPrimitiveContract or JsonStringContract) } contract
            ? contract
            : null;
}
