using System.Collections;
using System.ComponentModel;
using System.Text.RegularExpressions;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Orleans' serializer writes a member without a public setter also if no read can create its type, as with a
/// <c>FrozenSet</c>, and skips it at a read. Such states must open, so a read skips it too. A write refuses a value in
/// it, which would be lost.
/// </summary>
internal static partial class UnreadableMembers
{
    /// <summary>Returns false, and changes nothing, if a read can create the member's type.</summary>
    public static bool TryRefuse(JsonProperty member, JsonSerializer silo)
    {
        if (member is not { Converter: null, ItemConverter: null } || CanCreate(member.PropertyType!, silo, depth: 0))
            return false;
        var usual = member.ShouldSerialize;
        member.ShouldSerialize = owner =>
            usual?.Invoke(owner) != false
            && (member.ValueProvider!.GetValue(owner) is not { } value || IsEmpty(value) ? true : throw Refusal());
        return true;

        NotSupportedException Refusal() =>
            new(
                $"A read cannot create the {member.PropertyType} in "
                    + $"{member.DeclaringType?.Name}.{member.UnderlyingName}. Change that type, or mark the member "
                    + "with Newtonsoft's [JsonIgnore] if it need not be stored."
            );
    }

    private static bool IsEmpty(object value) => value is IEnumerable items && !items.Cast<object>().Any();

    /// <summary>In doubt it can, because <see cref="ReadBackCheck"/> then finds out.</summary>
    private static bool CanCreate(Type? type, JsonSerializer silo, int depth)
    {
        // A collection can have items of its own class.
        const int MaxDepth = 8;
        if (type is null || depth == MaxDepth || silo.Converters.Any(converter => converter.CanConvert(type)))
            return true;
        return silo.ContractResolver.ResolveContract(type) switch
        {
            { Converter: not null } or JsonContainerContract { ItemConverter: not null } => true,
            JsonArrayContract list => Reads("[]") && CanCreate(list.CollectionItemType, silo, depth + 1),
            JsonDictionaryContract pairs => Reads("{}")
                && IsKey(pairs.DictionaryKeyType)
                && CanCreate(pairs.DictionaryValueType, silo, depth + 1),
            JsonObjectContract { CreatedType: { IsAbstract: false } own }
                when silo.TypeNameHandling.HasFlag(TypeNameHandling.Objects) => Succeeds(() => Bind(own, silo)),
            _ => true,
        };

        bool Reads(string json) => type.IsInterface || Succeeds(() => silo.Deserialize(new StringReader(json), type));
    }

    /// <summary>Orleans' binder refuses a class that lacks <c>[GenerateSerializer]</c>.</summary>
    private static void Bind(Type type, JsonSerializer silo)
    {
        silo.SerializationBinder.BindToName(type, out var assembly, out var name);
        silo.SerializationBinder.BindToType(Details().Replace(assembly ?? "", ""), Details().Replace(name!, ""));
    }

    /// <summary>What a stored <c>$type</c> leaves out of the names of assemblies.</summary>
    [GeneratedRegex(@", (?:Version|Culture|PublicKeyToken)=[^,\]]*", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Details();

    /// <summary>A key is stored as a text. These are the ways back that Newtonsoft.Json tries.</summary>
    private static bool IsKey(Type? type) =>
        type is null
        || type.IsAssignableFrom(typeof(string))
        || TypeDescriptor.GetConverter(type).CanConvertFrom(typeof(string))
        || (type.GetMethod("op_Implicit", [typeof(string)]) ?? type.GetMethod("op_Explicit", [typeof(string)]))
            is not null
        || type == typeof(System.Numerics.BigInteger);

    private static bool Succeeds(Action attempt)
    {
        try
        {
            attempt();
            return true;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return false;
        }
    }
}
