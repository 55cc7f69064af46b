using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Client.Core.Queries;

/// <summary>How the constants of one shape look in JSON. It learns that by writing a sample.</summary>
internal sealed class ScalarForm
{
    /// <summary>Below every stored time. Times that a converter for Unix times refuses are counted from here.</summary>
    private const decimal BeforeAllTimes = -1e27m;

    /// <summary>The database takes 2 000 ranks, and a value can have five names.</summary>
    private const int MaxNamesInEachCase = 400;

    private static readonly DateTime SampleTime = new(2001, 2, 3, 14, 5, 6, DateTimeKind.Utc);
    private static readonly Type[] Ordered = [typeof(string), typeof(char), typeof(bool), typeof(Guid)];

    private readonly ValueShape _shape;
    private readonly Type _type;

    /// <summary>The kind that a converter gives to a <see cref="DateTime"/> without one.</summary>
    private readonly DateTimeKind _imposedKind;

    public ScalarForm(ValueShape shape)
    {
        (_shape, _type) = (shape, shape.Plain);
        var sample = SampleOf(_type) is { } value ? ValueShape.Try(() => shape.Write(value)) : null;
        var text = sample?.GetValueKind() == JsonValueKind.String ? (string?)sample : null;
        IsNumber = sample?.GetValueKind() == JsonValueKind.Number;
        IsScalar = sample is JsonValue || (!_type.IsValueType && !shape.HasParts);
        IsTime =
            IsInstant
            && text?.StartsWith("2001-02-0", StringComparison.Ordinal) == true
            && text[10..] is [] or ['T' or ' ', _, _, ':', _, _, ':', _, _, ..] and not [.., 'M'];
        HasOrder =
            IsTime
            || IsNumber
            || Array.IndexOf(Ordered, _type) >= 0
            || (_type == typeof(DateOnly) && text == "2001-02-03")
            || (_type == typeof(TimeOnly) && text == "14:05:06");
        HasInfinity =
            sample is not null
            && SampleOf(_type) switch
            {
                double => ValueShape.Try(() => shape.Write(double.PositiveInfinity)) is not null,
                float => ValueShape.Try(() => shape.Write(float.PositiveInfinity)) is not null,
                _ => false,
            };
        MemberType = IsTime ? "time" : MemberTypes.Of(shape, sample);
        ReadsLocalTimes =
            IsTime
            && _type == typeof(DateTimeOffset)
            && ClockReadings.DifferFromInstants
            && shape.TryRead("\"2001-02-03T14:05:06\"") is DateTimeOffset zoned
            && zoned.LocalDateTime == SampleTime
            && ValueShape.Try(() => shape.Write(zoned))?.ToString() is [.., '+' or '-', _, _, ':', _, _];
        if (_type != typeof(DateTime) || !HasOrder)
            return;
        var (plain, local) = (Written(DateTimeKind.Unspecified), Written(DateTimeKind.Local));
        var hasNoZone = IsTime && plain?.ToString().Length == ClockReadings.ClockLength;
        KeepsKinds = hasNoZone && local?.ToString()[ClockReadings.ClockLength..] is ['+' or '-', _, _, ':', _, _];
        if (!hasNoZone && plain is not null && shape.TryRead(plain.ToJsonString()) is DateTime read)
            _imposedKind = read.Kind;

        JsonNode? Written(DateTimeKind kind) => ValueShape.Try(() => WriteOwn(DateTime.SpecifyKind(SampleTime, kind)));
    }

    public bool IsNumber { get; }

    /// <summary>The <c>type</c> of a field; null if a read takes each value in only one spelling.</summary>
    public string? MemberType { get; }

    /// <summary>False for an object or a list.</summary>
    public bool IsScalar { get; }

    /// <summary>Whether they are texts that the database reads as times.</summary>
    public bool IsTime { get; }

    /// <summary>Whether the stored values have the order of those in C#.</summary>
    public bool HasOrder { get; }

    /// <summary>Whether they are an enum's names, each for one value. Flags have names for combinations too.</summary>
    public bool HasSingleNames =>
        _type.IsEnum && IsScalar && !IsNumber && !_type.IsDefined(typeof(FlagsAttribute), inherit: false);

    /// <summary>Whether they are <see cref="DateTime"/>s whose texts have a zone only if their kind has one.</summary>
    public bool KeepsKinds { get; }

    /// <summary>
    /// Whether they are <see cref="DateTimeOffset"/>s that a read gives the local offset if their text has none, and
    /// that offset is not always zero.
    /// </summary>
    public bool ReadsLocalTimes { get; }

    /// <summary>Whether a condition can find the <c>Date</c> that a read gives.</summary>
    public bool HasDates =>
        _type == typeof(DateTime)
            ? HasOrder && (KeepsKinds || _imposedKind != DateTimeKind.Local)
            : IsTime && _shape.TryRead("\"2001-02-03T23:05:06-11:00\"") is DateTimeOffset { Offset.Hours: -11 };

    /// <summary>Whether the serializer can store the text <c>Infinity</c> for a number.</summary>
    public bool HasInfinity { get; }

    private bool IsInstant => _type == typeof(DateTime) || _type == typeof(DateTimeOffset);

    /// <summary>Writes a constant, which C# may have widened for the comparison.</summary>
    public JsonNode? Write(object? constant, Expression source)
    {
        var json = constant switch
        {
            null => null,
            double or float when !double.IsFinite(Convert.ToDouble(constant, CultureInfo.InvariantCulture)) =>
                throw Expressions.Refuse(source, "JSON has no such number; compare it with a finite one"),
            decimal when !IsNumber && _type == typeof(decimal) => throw Expressions.Refuse(
                source,
                "it is stored as a string, where 1.50 is not 1.5; store it as a number"
            ),
            _ when _type.IsInstanceOfType(constant) => WriteOwn(WithKind(constant)),
            not (double or float or decimal) when _type.IsEnum => _shape.Write(Enum.ToObject(_type, constant)),
            int code and >= char.MinValue and <= char.MaxValue when _type == typeof(char) => _shape.Write((char)code),
            double wide when _type == typeof(float) => wide.Equals((float)wide)
                ? _shape.Write((float)wide)
                : throw Expressions.Refuse(source, "it is a float, so write the number as a float"),
            int or uint or long or ulong or decimal or float or double when IsNumber => JsonNode.Parse(
                Convert.ToString(constant, CultureInfo.InvariantCulture)!
            ),
            _ => throw Expressions.Refuse(source, "compare it with a value of its own type"),
        };
        return json is null or JsonValue
            ? json
            : throw Expressions.Refuse(source, "it is stored as an object or a list; compare its parts");
    }

    /// <summary>A serializer that stores the names of an enum stores a number for a value without a name.</summary>
    public JsonNode? WriteBound(object? constant, Expression source) =>
        HasSingleNames && constant is not null
            ? ValueShape.Try<decimal?>(() => Convert.ToDecimal(constant, CultureInfo.InvariantCulture))
                ?? throw Expressions.Refuse(source, "compare it with a value of its own type")
            : Write(constant, source);

    /// <summary>An object can only be compared with null, so any other scalar stands for it.</summary>
    public JsonNode? WriteMissing(object? value) =>
        value is null ? null
        : value is double.NaN or float.NaN ? "NaN"
        : !HasInfinity && value is double.PositiveInfinity or float.PositiveInfinity ? JsonNode.Parse("1e999")
        : !HasInfinity && value is double.NegativeInfinity or float.NegativeInfinity ? JsonNode.Parse("-1e999")
        : IsScalar && ValueShape.Try(() => WriteOwn(value)) is var json and (null or JsonValue) ? json
        : true;

    /// <summary>The value of a group; null if no read would give one.</summary>
    public object? Read(string json)
    {
        if (HasInfinity && MemberType is not null)
            json = MemberTypes.ToNamedLiteral(json);
        var node = JsonNode.Parse(json);
        return ValueShape.Try(() =>
            node is null ? null
            : IsTime ? TimeOf(((DateTimeOffset)node).UtcTicks)
            : IsInstant && IsNumber && (decimal)node < BeforeAllTimes / 2
                ? TimeOf((long)((decimal)node - BeforeAllTimes))
            : _shape.Read(json)
        );
    }

    /// <summary>The stored numbers that a read rounds to a constant; null if it needs no rounding.</summary>
    public (JsonNode Lowest, JsonNode Highest)? RoundedTo(object? constant, Expression source)
    {
        if (!IsNumber || (_type != typeof(float) && _type != typeof(double)) || constant is not (float or double))
            return null;

        // A converter may store another number than the constant.
        var own = Convert.ChangeType(constant, _type, CultureInfo.InvariantCulture);
        var written = Write(constant, source)?.ToJsonString();
        return own.Equals(ValueShape.Try(() => Convert.ChangeType(written, _type, CultureInfo.InvariantCulture)))
            ? Roundings.Around(own)
            : null;
    }

    /// <summary>Whether a converter stores a time as an earlier one (below zero), or as a later one.</summary>
    public int RoundingOf(object? constant) =>
        IsInstant
        && !IsTime
        && constant is not null
        && Read(WriteOwn(constant = WithKind(constant))?.ToJsonString() ?? "null") is { } stored
            ? TicksOf(stored).CompareTo(TicksOf(constant))
            : 0;

    /// <summary>All stored values that a read makes into a constant. An enum can be a name or a number.</summary>
    public IEnumerable<JsonNode?> FormsOf(object? constant, Expression source)
    {
        var written = Write(constant, source);
        if (!_type.IsEnum || constant is null or double or float or decimal)
            return RoundingOf(constant) == 0 ? [written] : [];
        var value = (Enum)Enum.ToObject(_type, constant);
        return NamesOf(value)
            .Select(name => $"\"{name}\"")
            .Prepend(value.ToString("D"))
            .Where(json => value.Equals(Enum.IsDefined(_type, value) ? _shape.TryRead(json) : Read(json)))
            .Select(json => JsonNode.Parse(json))
            .Prepend(written)
            .DistinctBy(json => json?.ToJsonString(), StringComparer.Ordinal);
    }

    /// <summary>The scalars that writers store for a value, whatever the reading. An object has none.</summary>
    public IEnumerable<JsonNode?> SpellingsOf(object? value, Expression source) =>
        value is null ? [null]
        : _type.IsEnum && _type.IsInstanceOfType(value) ? FormsOf(value, source)
        : ValueShape.Try(() => _shape.Write(value)) is JsonValue written ? [written]
        : [];

    /// <summary>The values that can be stored as texts among numbers, and that lie beyond a bound.</summary>
    public IEnumerable<JsonNode?> TextsBeyond(JsonNode bound, string word, Expression source)
    {
        var side = word[0] == 'l' ? -1 : 1;
        if (!_type.IsEnum)
            return HasInfinity ? [side < 0 ? "-Infinity" : "Infinity"] : [];
        return Enum.GetValuesAsUnderlyingType(_type)
            .Cast<object>()
            .Where(each =>
                side * Convert.ToDecimal(each, CultureInfo.InvariantCulture).CompareTo((decimal)bound)
                >= (word[^1] == 'e' ? 0 : 1)
            )
            .SelectMany(each => FormsOf(each, source))
            .Where(form => form?.GetValueKind() == JsonValueKind.String);
    }

    /// <summary>A converter can write the numbers of an enum as text only where they have names.</summary>
    private static object? SampleOf(Type type) =>
        Array.Find<object>(
            [
                SampleTime,
                new DateTimeOffset(SampleTime),
                DateOnly.FromDateTime(SampleTime),
                TimeOnly.FromDateTime(SampleTime),
                "a",
            ],
            each => each.GetType() == type
        )
        ?? (
            type.IsEnum && Enum.GetNames(type) is [var first, ..]
                ? Enum.Parse(type, first)
                : Expressions.DefaultOf(type)
        );

    /// <summary>
    /// A read takes a name in any case, but each spelling costs a scan of an index. So these are the ones that programs
    /// write. Where the enum is stored as numbers, names are rare, and only those of .NET count.
    /// </summary>
    private string[] NamesOf(Enum value)
    {
        var name = value.ToString();
        string[] usual = [name, JsonNamingPolicy.CamelCase.ConvertName(name)];
        return HasSingleNames && Enum.GetNames(_type).Length <= MaxNamesInEachCase
            ? [.. usual, name.ToUpperInvariant(), name.ToLowerInvariant()]
            : usual;
    }

    private static long TicksOf(object time) =>
        time switch
        {
            DateTime { Kind: DateTimeKind.Local } local => local.ToUniversalTime().Ticks,
            DateTime other => other.Ticks,
            _ => ((DateTimeOffset)time).UtcTicks,
        };

    /// <summary>C# compares a constant without a zone with the clock reading of what a read gives.</summary>
    private object WithKind(object constant) =>
        constant switch
        {
            DateTime { Kind: DateTimeKind.Unspecified } time => DateTime.SpecifyKind(time, _imposedKind),

            // The first and the last instants have no local time.
            DateTimeOffset time when ReadsLocalTimes && time.ToLocalTime() == time => time.ToLocalTime(),
            _ => constant,
        };

    private object TimeOf(long ticks) =>
        _type == typeof(DateTime)
            ? new DateTime(ticks, DateTimeKind.Utc)
            : (object)new DateTimeOffset(ticks, TimeSpan.Zero);

    private JsonNode? WriteOwn(object value)
    {
        if (!IsInstant)
            return _shape.Write(value);
        var json = ValueShape.Try(() => _shape.Write(value));
        if (!IsTime)
            return json ?? (BeforeAllTimes + TicksOf(value));

        // A converter can drop the fraction or the hours, which a comparison needs. Its choice of the zone stays.
        var (whole, text) = (((IFormattable)value).ToString("O", CultureInfo.InvariantCulture), (string?)json);
        return text switch
        {
            null => whole,
            { Length: < 19 } => whole[..27],
            _ => $"{text[..19]}{whole[19..27]}{text.AsSpan(19).TrimStart(".0123456789")}",
        };
    }
}
