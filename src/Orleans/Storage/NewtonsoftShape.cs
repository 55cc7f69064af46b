using System.Globalization;
using System.Reflection;
using System.Text.Json.Nodes;
using GrainDb.Shared.Queries;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>What Orleans' default serializer makes of a type.</summary>
/// <param name="type">The type.</param>
/// <param name="settings">Those of the serializer.</param>
/// <param name="place">The member that has the values, for its attributes; null for none.</param>
internal sealed class NewtonsoftShape(Type type, JsonSerializerSettings settings, JsonProperty? place)
    : ValueShape(type)
{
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

    /// <summary>Otherwise the class of each list decides whether an object with its type is around it.</summary>
    private bool HasOneForm =>
        place?.IsReference is null && !(Plain.IsInterface && Serializer.TypeNameHandling == TypeNameHandling.Auto);

    /// <summary>Null if a converter decides the form.</summary>
    private JsonContract? Contract =>
        place?.Converter is null
        && !Serializer.Converters.Any(converter => converter.CanConvert(Plain))
        && Serializer.ContractResolver.ResolveContract(Plain) is { Converter: null } contract
            ? contract
            : null;

    public override NamedMember? FindMember(MemberInfo member) =>
        (Contract as JsonObjectContract)?.Properties.FirstOrDefault(each => each.UnderlyingName == member.Name)
            is { Ignored: false, Readable: true } found
            ? new(
                found.PropertyName!,
                new NewtonsoftShape(found.PropertyType!, settings, found),
                MayBeLeftOut: true,
                found.Writable ? found.ValueProvider!.GetValue : null
            )
            : null;

    public override ValueShape? FindElements() =>
        Contract is JsonArrayContract { IsMultidimensionalArray: false, CollectionItemType: { } element } list
        && HasOneForm
            ? new NewtonsoftShape(element, settings, new() { Converter = place?.ItemConverter ?? list.ItemConverter })
            : null;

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

    protected override object? Read(string json) => JsonConvert.DeserializeObject(json, Declared, settings);
}
