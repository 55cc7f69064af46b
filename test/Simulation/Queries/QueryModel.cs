using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Simulation.Queries;

/// <summary>The meaning of queries, as the manual tells it. It shares no code with the engine.</summary>
internal static class QueryModel
{
    private static readonly JsonElement Null = JsonElement.Parse("null");

    /// <summary>Null if it is no JSON.</summary>
    public static JsonElement? Parse(ReadOnlySpan<byte> value)
    {
        try
        {
            return JsonElement.Parse(value);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public static bool Holds(JsonElement where, JsonElement document) =>
        where.TryGetProperty("and", out var all) ? all.EnumerateArray().All(each => Holds(each, document))
        : where.TryGetProperty("or", out var any) ? any.EnumerateArray().Any(each => Holds(each, document))
        : where.TryGetProperty("not", out var negated) ? !Holds(negated, document)
        : ValuesOf(where, document)
            .DistinctBy(value => value.GetRawText())
            .Any(value => where.EnumerateObject().All(test => Passes(where, value, test.Name, test.Value)));

    /// <summary>Compares two documents by a field.</summary>
    public static int Order(JsonElement field, JsonElement left, JsonElement right) =>
        Read(field, ValuesOf(field, left).Single(), QueryLimits.EntryFieldLength)
            .Compare(Read(field, ValuesOf(field, right).Single(), QueryLimits.EntryFieldLength));

    private static bool Passes(JsonElement field, JsonElement found, string word, JsonElement given)
    {
        if (word is "path" or "as" or "default")
            return true;
        var (value, operand) = (Read(field, found, int.MaxValue), Read(field, given, int.MaxValue));
        var order = value.Rank == operand.Rank ? value.Compare(operand) : default(int?);
        return word switch
        {
            "eq" => order == 0,
            "ne" => order != 0,
            "in" => given.EnumerateArray().Any(each => Passes(field, found, "eq", each)),
            "lt" => order < 0,
            "lte" => order <= 0,
            "gt" => order > 0,
            "gte" => order >= 0,
            _ => order is not null && value.Text.StartsWith(operand.Text),
        };
    }

    private static IEnumerable<JsonElement> ValuesOf(JsonElement field, JsonElement document)
    {
        IEnumerable<JsonElement> values = [document];
        foreach (var step in field.GetProperty("path").GetString()!.Split('.', '[').Skip(1))
            values = values.SelectMany(value => Step(value, step));
        var missing = field.TryGetProperty("default", out var given) ? given : Null;
        return values.Select(value => value.ValueKind == JsonValueKind.Undefined ? missing : value);
    }

    private static JsonElement[] Step(JsonElement value, string step)
    {
        JsonElement[] elements = value.ValueKind == JsonValueKind.Array ? [.. value.EnumerateArray()] : [];
        return step == "*]" ? elements
            : step.EndsWith(']') ? [elements.ElementAtOrDefault(int.Parse(step[..^1], CultureInfo.InvariantCulture))]
            :
            [
                value.ValueKind == JsonValueKind.Object && value.TryGetProperty(step, out var member)
                    ? member
                    : default,
            ];
    }

    private static Scalar Read(JsonElement field, JsonElement value, int length)
    {
        var text = value.ValueKind == JsonValueKind.String ? Regex.Unescape(value.GetRawText()[1..^1]) : "";
        if (field.TryGetProperty("as", out _))
            return DateTimeOffset.TryParseExact(
                text,
                "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK",
                CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal,
                out var time
            )
                ? new(3, time.UtcTicks, [])
                : new(0, 0, []);
        return value.ValueKind switch
        {
            JsonValueKind.Null => new(0, 0, []),
            JsonValueKind.False => new(1, 0, []),
            JsonValueKind.True => new(2, 0, []),
            JsonValueKind.Number => new(3, Scaled(value.GetRawText(), length), []),
            JsonValueKind.String => new(4, 0, [.. Encoding.UTF8.GetBytes(text).Take(length)]),
            _ => new(5, 0, []),
        };
    }

    /// <summary>The number times 10^410, which makes each of the drawn ones an integer.</summary>
    private static BigInteger Scaled(string number, int length)
    {
        var parts = number.Split('e', 'E');
        var fraction = parts[0].Split('.').ElementAtOrDefault(1)?.Length ?? 0;
        var digits = string.Concat(
            parts[0].Where(char.IsAsciiDigit).Select((digit, place) => place < length ? digit : '0')
        );
        var exponent = int.Parse(parts.ElementAtOrDefault(1) ?? "0", CultureInfo.InvariantCulture) - fraction;
        return (number[0] == '-' ? -1 : 1)
            * BigInteger.Parse(digits, CultureInfo.InvariantCulture)
            * BigInteger.Pow(10, 410 + exponent);
    }

    private readonly record struct Scalar(int Rank, BigInteger Number, byte[] Text)
    {
        public int Compare(Scalar other) =>
            (Rank, Number).CompareTo((other.Rank, other.Number)) is not 0 and var order
                ? order
                : Text.SequenceCompareTo(other.Text);
    }
}
