using System.Globalization;
using System.Reflection;
using System.Text.Json.Nodes;
using GrainDb.Client.Core.Queries;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>What Orleans' default serializer makes of a type.</summary>
/// <param name="type">The type.</param>
/// <param name="settings">Those of the serializer.</param>
/// <param name="place">The member that has the values, for its attributes; null for none.</param>
internal sealed class NewtonsoftShape(Type type, JsonSerializerSettings settings, JsonProperty? place)
    : ValueShape(type)
{
    private StoredItems? _items;

    public override bool IgnoresCase => true;

    public override bool HasRefs => true;

    public override bool HasParts => Contract is JsonContainerContract;

    public override string[] IdParts =>
        field ??= Converter switch
        {
            GrainIdConverter => [".Key", ".Type"],
            GrainReferenceJsonConverter => [".Id.Key", ".Id.Type"],
            _ => [],
        };

    public override IEnumerable<(string Name, Type Type)> Arguments =>
        Contract is JsonObjectContract contract
            ? contract
                .Properties.Where(each => IsArgument(contract, each))
                .Select(each => (each.PropertyName!, each.PropertyType!))
            : [];

    /// <summary>A serializer remembers the objects that it has written, so each use gets its own.</summary>
    private JsonSerializer Serializer
    {
        get
        {
            var serializer = JsonSerializer.CreateDefault(settings);
            serializer.TypeNameHandling = place?.TypeNameHandling ?? serializer.TypeNameHandling;
            return serializer;
        }
    }

    private JsonConverter? Converter =>
        NullConverter.Unwrap(place?.Converter)
        ?? Serializer.Converters.FirstOrDefault(converter => converter.CanConvert(Plain));

    /// <summary>Null if a converter decides the form.</summary>
    private JsonContract? Contract =>
        Converter is null && Serializer.ContractResolver.ResolveContract(Plain) is { Converter: null } contract
            ? contract
            : null;

    public override StoredItems? FindItems() =>
        _items ??= Contract switch
        {
            JsonArrayContract { IsMultidimensionalArray: false, CollectionItemType: { } element } list => new(
                ShapeOfItems(element, list),
                Keys: null
            ),
            JsonDictionaryContract { DictionaryKeyType: { } key, DictionaryValueType: { } value } pairs => new(
                ShapeOfItems(value, pairs),
                key
            ),
            _ => null,
        };

    public override JsonNode? Write(object value)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture);
        using (var writer = new JsonTextWriter(text))
        {
            if (place?.Converter is { CanWrite: true } converter)
                converter.WriteJson(writer, value, Serializer);
            else
                Serializer.Serialize(writer, value, Declared);
        }

        return JsonNode.Parse(text.ToString());
    }

    public override object? Read(string json)
    {
        var serializer = Serializer;
        using var reader = new JsonTextReader(new StringReader(json));
        if (place?.Converter is { CanRead: true } converter)
            return reader.Read() ? converter.ReadJson(reader, Declared, existingValue: null, serializer) : null;

        // The serializer reports a missing required member after it has created the object.
        serializer.Error += (_, error) =>
            error.ErrorContext.Handled = error.CurrentObject is not null && reader.TokenType == JsonToken.EndObject;
        return serializer.Deserialize(reader, Declared);
    }

    protected override ValueShape ShapeOfClass(Type below) => new NewtonsoftShape(below, settings, place: null);

    protected override NamedMember? Describe(MemberInfo member)
    {
        if (Converter is GrainIdConverter && member is PropertyInfo { Name: "Key" or "Type" } part)
            return new(
                part.Name,
                new PartShape(part.PropertyType, value => value.ToString()),
                Get: null,
                LeftOut: null
            );
        if (
            Contract is not JsonObjectContract contract
            || contract.Properties.FirstOrDefault(each => each.UnderlyingName == member.Name)
                is not { Ignored: false, Readable: true, PropertyName: { } name, PropertyType: { } declared } found
        )
            return null;

        // Without a setter, a read fills the object that the getter returns. That lasts only if the owner keeps it.
        Func<object, object?> get = found.ValueProvider!.GetValue;
        var read =
            found.Writable || IsArgument(contract, found) ? get
            : declared.IsValueType || declared == typeof(string) ? null
            : owner => get(owner) is var kept && ReferenceEquals(kept, get(owner)) ? kept : null;
        var isRequired = found.Required is Required.Always or Required.AllowNull;
        return new(
            name,
            new NewtonsoftShape(declared, settings, found),
            isRequired ? null : read,
            isRequired ? null : Expressions.DefaultOf(declared)
        )
        {
            HasTwin = contract.Properties.Any(each =>
                each != found && !each.Ignored && name.Equals(each.PropertyName, StringComparison.OrdinalIgnoreCase)
            ),
            Unset = isRequired || read is null ? [] : [.. UnsetOf(contract, found)],
        };
    }

    /// <summary>
    /// The settings that leave a value out also keep a read from setting it. A constructor gets it all the same, and
    /// gets the default of its type for a missing one.
    /// </summary>
    private IEnumerable<object?> UnsetOf(JsonObjectContract contract, JsonProperty member)
    {
        var serializer = Serializer;
        var nulls = member.NullValueHandling ?? contract.ItemNullValueHandling ?? serializer.NullValueHandling;
        var ignoresDefault =
            (member.DefaultValueHandling ?? serializer.DefaultValueHandling) == DefaultValueHandling.Ignore;
        var usual = (IsArgument(contract, member) ? null : member.DefaultValue)
            ?? Expressions.DefaultOf(member.PropertyType!);
        if (nulls == NullValueHandling.Ignore || (ignoresDefault && usual is null))
            yield return null;
        if (ignoresDefault && usual is not null)
            yield return usual;
    }

    private static bool IsArgument(JsonObjectContract contract, JsonProperty member) =>
        contract.CreatorParameters.GetClosestMatchProperty(member.PropertyName!) is not null;

    private NewtonsoftShape ShapeOfItems(Type item, JsonContainerContract collection) =>
        new(item, settings, new() { Converter = place?.ItemConverter ?? collection.ItemConverter });
}
