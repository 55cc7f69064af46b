using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Client.Core.Values;

/// <summary>
/// Opens values that the plain serializer stored with a member that no read can create, such as a list of an interface
/// without <c>$type</c>. That serializer skips a member without a public setter. So does this, if it cannot read it.
/// </summary>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal static class ClasslessMembers
{
    private static readonly object Skipped = new();

    /// <param name="owner">Its description gets another member in the place of this one.</param>
    /// <param name="member">One for which the serializer has no setter of its own.</param>
    public static void Allow(JsonTypeInfo owner, JsonPropertyInfo member)
    {
        if (member is not { Set: { } set, CustomConverter: null, AssociatedParameter: null, IsExtensionData: false })
            return;

        // A converter would not see the handling of numbers.
        var type = JsonTypeInfo.CreateJsonTypeInfo(member.PropertyType, owner.Options);
        var hasNumbers = type.ElementType?.IsValueType == true && (member.NumberHandling ?? owner.NumberHandling) > 0;
        if (type.Kind == JsonTypeInfoKind.None || hasNumbers)
            return;

        var lenient = owner.CreateJsonPropertyInfo(typeof(object), member.Name);
        (lenient.Get, lenient.Order, lenient.IsRequired) = (member.Get, member.Order, member.IsRequired);
        lenient.ShouldSerialize = member.ShouldSerialize;
        lenient.CustomConverter = new Converter(member.PropertyType);
        lenient.Set = (target, value) =>
        {
            if (value != Skipped)
                set(target, value);
        };
        owner.Properties[owner.Properties.IndexOf(member)] = lenient;
    }

    [RequiresUnreferencedCode(ValueJson.NeedsReflection)]
    [RequiresDynamicCode(ValueJson.NeedsReflection)]
    private sealed class Converter(Type declared) : JsonConverter<object>, ValueJson.IStandsIn
    {
        public Type Declared => declared;

        public override bool HandleNull => true;

        public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, options.GetTypeInfo(declared));

        public override object? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var start = reader;
            try
            {
                return JsonSerializer.Deserialize(ref reader, options.GetTypeInfo(declared));
            }
            catch (Exception exception) when (exception is NotSupportedException or InvalidOperationException)
            {
                // Another program has that class and needs the member, which this one's next update would drop.
                reader = start;
                if (NamesClass(JsonElement.ParseValue(ref reader)))
                    throw;
                return Skipped;
            }
        }

        private static bool NamesClass(JsonElement value) =>
            value.ValueKind switch
            {
                JsonValueKind.Array => value.EnumerateArray().Any(NamesClass),
                JsonValueKind.Object => value
                    .EnumerateObject()
                    .Any(member => member.NameEquals(Subclasses.TypeMember) || NamesClass(member.Value)),
                _ => false,
            };
    }
}
