using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// Tells the database which other spellings of a value a read takes, such as <c>"120"</c> for a number. Trial reads
/// find that out, so the serializer's settings and converters count.
/// </summary>
internal static class MemberTypes
{
    private const string SomeGuid = "\"abcdef01-2345-6789-abcd-ef0123456789\"";

    /// <param name="shape">Of a member.</param>
    /// <param name="sample">One of its values, as it is written.</param>
    /// <returns>The <c>type</c> of its field; null for none.</returns>
    public static string? Of(ValueShape shape, JsonNode? sample)
    {
        var type = shape.Plain;
        if (shape is PartShape)
            return OfKey(type);
        if (sample is not JsonValue || type == typeof(string))
            return null;
        if (type == typeof(bool))
            return ReadsAlike("true", "\"True\"") ? "boolean" : null;
        if (type == typeof(TimeOnly) || type == typeof(TimeSpan))
            return ReadsAlike("\"01:02:03.5000000\"", "\"01:02:03.5\"") ? "clock" : null;
        if (sample.GetValueKind() == JsonValueKind.String && Guid.TryParseExact((string?)sample, "D", out _))
            return ReadsAlike(SomeGuid, SomeGuid.ToUpperInvariant()) ? "guid" : null;
        if (type.IsEnum && HasNumbersAsNames(shape))
            return null;
        if ((sample.GetValueKind() != JsonValueKind.Number && !IsNumeric(type)) || !ReadsAlike("1", "\"1\""))
            return null;

        // The converter of another culture takes the point for a separator of thousands.
        if (shape.TryRead("\"1.5\"") is not null && !ReadsAlike("1.5", "\"1.5\""))
            return null;
        return !type.IsEnum && ReadsAlike("1", "\" 1\"") ? "looseNumber" : "number";

        bool ReadsAlike(string usual, string other) => shape.TryRead(usual)?.Equals(shape.TryRead(other)) == true;
    }

    /// <summary>Undoes the database's spelling of NaN and the infinities in the value of a group.</summary>
    public static string ToNamedLiteral(string json) =>
        json switch
        {
            "false" => "\"NaN\"",
            "0.1e1000" => "\"Infinity\"",
            "-0.1e1000" => "\"-Infinity\"",
            _ => json,
        };

    /// <summary>Whether the database would take a name of an enum, such as <c>"1.0"</c>, for a number.</summary>
    private static bool HasNumbersAsNames(ValueShape shape) =>
        Enum.GetNames(shape.Plain)
            .SelectMany(name =>
                ValueShape.Try(() => shape.Write(Enum.Parse(shape.Plain, name))) is { } written
                && written.GetValueKind() == JsonValueKind.String
                    ? [name, written.ToString()]
                    : (string[])[name]
            )
            .Any(text => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out _));

    /// <summary>The key of a dictionary is always a text, and no trial can read it alone.</summary>
    private static string? OfKey(Type type)
    {
        if (type == typeof(Guid))
            return "guid";
        return IsNumeric(type) && !type.IsEnum ? "number" : null;
    }

    private static bool IsNumeric(Type type) => Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal;
}
