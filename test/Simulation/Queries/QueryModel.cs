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

    /// <summary>What a query reads in a stored value; null if it passes over it.</summary>
    public static JsonElement? Parse(string contentType, ReadOnlySpan<byte> value, bool isLenient)
    {
        if (isLenient)
            return Parse(value.StartsWith("\uFEFF"u8) ? value[3..] : value);
        return contentType == QueriedKeys.Json ? Parse(value) : null;
    }

    /// <summary>Whether an order by a number meets a text that begins like one. An index may leave it out.</summary>
    public static bool IsUnreadable(JsonElement order, JsonElement document) =>
        TypeOf(order[0]) == "number"
        && TextOf(Ranked(order[0], ValuesOf(order[0], document).Single())) is [>= '+' and <= '9', ..];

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
        : where.TryGetProperty("any", out var inner)
            ? ElementsOf(ValuesOf(where, document).Single()).Any(each => Holds(inner, each))
        : ValuesOf(where, document)
            .DistinctBy(value => value.GetRawText())
            .Any(value =>
                where.EnumerateObject().All(test => Passes(where, value, test.Name, Respell(where, test.Value)))
            );

    /// <summary>Takes rows in the order of their keys.</summary>
    public static IEnumerable<T> Sort<T>(
        JsonElement order,
        IEnumerable<T> rows,
        Func<T, JsonElement> documentOf,
        bool comparesWholeTexts = false
    )
    {
        var fields = order.EnumerateArray().Reverse().ToList();
        var comparer = Comparer<Scalar>.Create((left, right) => left.Compare(right));
        return fields.Aggregate(Descends(fields[0]) ? rows.Reverse() : rows, (sorted, field) =>
            Descends(field)
                ? sorted.OrderByDescending(row => KeyOf(field, row), comparer)
                : sorted.OrderBy(row => KeyOf(field, row), comparer)
        );

        static bool Descends(JsonElement field) => field.GetProperty("descending").GetBoolean();

        Scalar KeyOf(JsonElement field, T row)
        {
            var value = Ranked(field, ValuesOf(field, documentOf(row)).Single());
            var isWhole = comparesWholeTexts && value.ValueKind == JsonValueKind.String;
            return Read(field, value, isWhole ? int.MaxValue : QueryLimits.EntryFieldLength);
        }
    }

    /// <summary>The figures of the documents in one group.</summary>
    public static Totals TotalsOf(QueryRequest query, string group, IEnumerable<JsonElement> documents)
    {
        var (field, summed) = (JsonElement.Parse(query.GroupBy), JsonElement.Parse(query.Sum));
        var numbers = documents
            .Where(each => Passes(field, ValuesOf(field, each).Single(), "eq", JsonElement.Parse(group)))
            .Select(each => ValuesOf(summed, each).Single())
            .Select(each =>
                each.ValueKind == JsonValueKind.Number && each.TryGetDecimal(out var number)
                    ? number
                    : default(decimal?)
            )
            .ToList();
        return new(numbers.Count, numbers.Sum() ?? 0, numbers.Count(each => each is null));
    }

    private static JsonElement Ranked(JsonElement field, JsonElement value) =>
        field.TryGetProperty("ranks", out var ranks)
            ? ranks
                .EnumerateObject()
                .Where(each => Passes(field, value, "eq", JsonSerializer.SerializeToElement(each.Name)))
                .Select(each => each.Value)
                .FirstOrDefault(value)
            : value;

    private static string? ReadingOf(JsonElement field) =>
        field.TryGetProperty("as", out var name) ? name.GetString() : null;

    private static string? TypeOf(JsonElement field) =>
        field.TryGetProperty("read", out var read) && read.TryGetProperty("type", out var type)
            ? type.GetString()
            : null;

    private static string? TextOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.String ? Regex.Unescape(value.GetRawText()[1..^1]) : null;

    /// <summary>A value, or each of a list of operands, in the usual spelling of the field's type.</summary>
    private static JsonElement Respell(JsonElement field, JsonElement value)
    {
        if (TypeOf(field) is not { } type)
            return value;
        if (value.ValueKind == JsonValueKind.Array)
            return JsonElement.Parse(
                $"[{string.Join(',', ElementsOf(value).Select(each => Respell(field, each).GetRawText()))}]"
            );
        var json = (type, TextOf(value)) switch
        {
            (_, null) => null,
            ("number", "NaN") => "false",
            ("number", "Infinity" or "-Infinity") => TextOf(value)!
                .Replace("Infinity", "1e999", StringComparison.Ordinal),
            ("number", var text) when double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out _) =>
                text.TrimStart('+', '0'),
            ("guid", var text) when Guid.TryParse(text, out var guid) => $"\"{guid}\"",
            ("boolean", var text) when bool.TryParse(text, out var flag) => flag ? "true" : "false",
            ("time", [_, _, _, _, '-', ..] text)
                when DateTimeOffset.TryParse(
                    text,
                    CultureInfo.InvariantCulture,
                    DateTimeStyles.AssumeUniversal,
                    out var time
                ) => $"\"{time:O}\"",
            _ => null,
        };
        return json is null ? value : JsonElement.Parse(json);
    }

    private static JsonElement[] ElementsOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.Array ? [.. value.EnumerateArray()] : [];

    private static bool Passes(JsonElement field, JsonElement found, string word, JsonElement given)
    {
        if (word is "path" or "as" or "default" or "read")
            return true;
        var (value, operand) = (Read(field, found, int.MaxValue), Read(field, given, int.MaxValue, isOperand: true));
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
            "endsWith" => order is not null && value.Text.EndsWith(operand.Text),
            "contains" => order is not null && value.Text.IndexOf(operand.Text) >= 0,
            _ => order is not null && value.Text.StartsWith(operand.Text),
        };
    }

    private static IEnumerable<JsonElement> ValuesOf(JsonElement field, JsonElement document) =>
        Follow(field, document, field.GetProperty("path").GetString()!.Split('.', '[')[1..], depth: 0)
            .Select(value => Respell(field, value));

    private static IEnumerable<JsonElement> Follow(JsonElement field, JsonElement value, string[] steps, int depth)
    {
        if (steps is not [var step, .. var rest])
            return [ReadingOf(field) == "count" ? CountOf(value) : value];
        if (step == "*]")
            return ElementsOf(value).SelectMany(each => Follow(field, each, rest, depth));
        var isTyped = field.TryGetProperty("read", out var read);
        var names =
            isTyped && read.GetProperty("ignoreCase").GetBoolean()
                ? StringComparer.OrdinalIgnoreCase
                : StringComparer.Ordinal;
        var hasOwner = value.ValueKind == (step.EndsWith(']') ? JsonValueKind.Array : JsonValueKind.Object);
        var found =
            !hasOwner ? default
            : step.EndsWith(']')
                ? ElementsOf(value).ElementAtOrDefault(int.Parse(step[..^1], CultureInfo.InvariantCulture))
            : value.EnumerateObject().LastOrDefault(member => names.Equals(member.Name, step)).Value;
        if (found.ValueKind != JsonValueKind.Undefined && isTyped && IsUnset(read, depth, found))
            found = default;
        if (found.ValueKind != JsonValueKind.Undefined || rest.Contains("*]"))
            return Follow(field, found, rest, depth + 1);
        return
        [
            isTyped && !hasOwner ? Null
            : isTyped && read.TryGetProperty("defaults", out var list)
                ? list.EnumerateArray().Skip(depth).FirstOrDefault(Null)
            : field.TryGetProperty("default", out var given) ? given
            : Null,
        ];
    }

    private static bool IsUnset(JsonElement read, int depth, JsonElement found) =>
        read.TryGetProperty("unset", out var steps)
        && ElementsOf(steps.EnumerateArray().ElementAtOrDefault(depth)).Any(each => Passes(read, found, "eq", each));

    private static JsonElement CountOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Array => JsonElement.Parse($"{value.GetArrayLength()}"),
            JsonValueKind.Object => JsonElement.Parse($"{value.GetPropertyCount()}"),
            _ => Null,
        };

    private static Scalar Read(JsonElement field, JsonElement value, int length, bool isOperand = false)
    {
        var text = TextOf(value) ?? "";
        text = ReadingOf(field) switch
        {
            "caseless" => text.ToLowerInvariant(),
            "trimmed" when !isOperand => text.Trim(),
            _ => text,
        };
        if (ReadingOf(field) == "time")
            return DateTimeOffset.TryParseExact(
                text,
                ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd"],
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
