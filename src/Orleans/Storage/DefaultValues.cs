using System.Globalization;
using GrainDb.Client.Core.Queries;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Orleans' settings store no null and no default value, so converters and structs need not be ready for one. This
/// keeps <see cref="StateSerializer"/> from failing where they are not.
/// </summary>
internal sealed class DefaultValues(JsonSerializerSettings silo)
{
    public void Admit(JsonObjectContract owner, JsonProperty member)
    {
        var serializer = JsonSerializer.CreateDefault(silo);
        var type = member.PropertyType!;
        if (type.IsValueType && Nullable.GetUnderlyingType(type) is null)
        {
            member.NullValueHandling ??= serializer.NullValueHandling; // an earlier release may have stored a null
            if (!ComesBack(Expressions.DefaultOf(type)!, member.Converter, serializer))
                member.DefaultValueHandling ??= serializer.DefaultValueHandling;
            return;
        }

        if ((member.IsRequiredSpecified ? member.Required : owner.ItemRequired) == Required.DisallowNull)
            member.NullValueHandling ??= NullValueHandling.Ignore;
        var converter = member.Converter
            ?? serializer.ContractResolver.ResolveContract(type).Converter
            ?? serializer.Converters.FirstOrDefault(each => each.CanConvert(type));
        if (converter is null || converter.GetType().Assembly == typeof(JsonConverter).Assembly)
            return;
        var isOfUser = !StateContracts.IsOfOrleans(converter.GetType());
        member.Converter = new NullConverter(converter, isOfUser, isOfUser && member.Converter is null ? type : null);

        // For such a class, Orleans' own serializer would hand the null to the converter.
        if (StateContracts.HasArguments(owner))
            member.NullValueHandling ??= serializer.NullValueHandling;
    }

    private static bool ComesBack(object value, JsonConverter? converter, JsonSerializer serializer)
    {
        if (converter is not null)
            serializer.Converters.Insert(0, new OnlyFor(value.GetType(), converter));
        try
        {
            using var text = new StringWriter(CultureInfo.InvariantCulture);
            serializer.Serialize(text, value, value.GetType());
            return value.Equals(serializer.Deserialize(new StringReader(text.ToString()), value.GetType()));
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return false;
        }
    }

    /// <summary>Nobody asks the converter of a member which types it takes, so it may not know.</summary>
    private sealed class OnlyFor(Type type, JsonConverter converter) : NullConverter(converter, mayReadNull: true)
    {
        public override bool CanConvert(Type objectType) => objectType == type;
    }
}
