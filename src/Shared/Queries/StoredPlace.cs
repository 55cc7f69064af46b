using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Shared.Queries;

/// <summary>Where an expression finds its value in the stored JSON, and how constants look there.</summary>
/// <param name="Source">The expression, for messages.</param>
/// <param name="Path">Its path.</param>
/// <param name="Shape">Of its values.</param>
/// <param name="Missing">What a read gives where the JSON lacks it.</param>
internal sealed record StoredPlace(Expression Source, string Path, ValueShape Shape, object? Missing)
{
    private bool IsTime => Shape.Plain == typeof(DateTime) || Shape.Plain == typeof(DateTimeOffset);

    private bool IsStoredAsNumber => Shape.Plain.IsValueType && Sample?.GetValueKind() == JsonValueKind.Number;

    /// <summary>A converter can write the numbers of an enum as text only where they have names.</summary>
    private JsonNode? Sample =>
        Shape.Write(
            Shape.Plain == typeof(DateTime) ? DateTime.UnixEpoch
            : Shape.Plain == typeof(DateTimeOffset) ? DateTimeOffset.UnixEpoch
            : Shape.Plain.IsEnum && Enum.GetNames(Shape.Plain) is [var first, ..] ? Enum.Parse(Shape.Plain, first)
            : Expressions.DefaultOf(Shape.Plain)!
        );

    public StoredPlace Member(MemberExpression access)
    {
        if (
            access is { Member.Name: "Value", Expression.Type: var owner }
            && Nullable.GetUnderlyingType(owner) is not null
        )
            return this;
        var member = Shape.FindMember(access.Member)
            ?? throw Expressions.Refuse(access, "the serializer does not store that member");
        return member.Name.Length == 0 || member.Name.AsSpan().ContainsAny(".[]")
            ? throw Expressions.Refuse(access, $"a path cannot have the name '{member.Name}'")
            : new(access, $"{Path}.{member.Name}", member.Shape, member.MayBeLeftOut ? MissingOf(member) : null);
    }

    public StoredPlace Elements()
    {
        var elements = Shape.FindElements()
            ?? throw Expressions.Refuse(Source, "it is not stored as a list of one form");
        if (Path.Contains("[*]", StringComparison.Ordinal))
            throw Expressions.Refuse(Source, "it is a list in a list");

        // A serializer that stores the type or the identity of a list puts an object around it.
        var isWrapped = Shape.TryRead("[]") is { } empty && Shape.Write(empty) is JsonObject;
        return new(Source, isWrapped ? $"{Path}.$values[*]" : $"{Path}[*]", elements, Missing: null);
    }

    public JsonObject ToField()
    {
        var json = new JsonObject { ["path"] = Path };
        if (IsTime && !IsStoredAsNumber)
            json["as"] = "time";

        // An object can only be compared with null, so any other scalar stands for it.
        if (Missing is not null && Shape.Write(Missing) is { } missing)
            json["default"] = missing is JsonValue ? missing : true;
        return json;
    }

    /// <exception cref="NotSupportedException">The stored values have another order than those in C#.</exception>
    public StoredPlace RequireOrder()
    {
        Type[] ordered = [typeof(string), typeof(char), typeof(bool), typeof(Guid)];
        var isDayOrHour =
            (Shape.Plain == typeof(DateOnly) || Shape.Plain == typeof(TimeOnly))
            && Sample?.ToString() is "0001-01-01" or "00:00:00";
        return IsTime || isDayOrHour || Array.IndexOf(ordered, Shape.Plain) >= 0 || IsStoredAsNumber
            ? this
            : throw Expressions.Refuse(Source, "its stored form does not have the order of its values");
    }

    /// <summary>Writes a constant, which C# may have widened for the comparison.</summary>
    public JsonNode? Write(object? constant)
    {
        var json = constant switch
        {
            null => null,
            double or float when !double.IsFinite(Convert.ToDouble(constant, CultureInfo.InvariantCulture)) =>
                throw Expressions.Refuse(Source, "JSON has no such number to compare it with"),
            decimal when !IsStoredAsNumber && Shape.Plain == typeof(decimal) => throw Expressions.Refuse(
                Source,
                "it is stored as text, where 1.50 is not 1.5"
            ),
            _ when Shape.Plain.IsInstanceOfType(constant) => Shape.Write(constant),
            not (double or float or decimal) when Shape.Plain.IsEnum => Shape.Write(
                Enum.ToObject(Shape.Plain, constant)
            ),
            int code and >= char.MinValue and <= char.MaxValue when Shape.Plain == typeof(char) => Shape.Write(
                (char)code
            ),
            double wide when Shape.Plain == typeof(float) => wide.Equals((float)wide)
                ? Shape.Write((float)wide)
                : throw Expressions.Refuse(Source, "it is a float, so write the number as a float"),
            int or uint or long or ulong or decimal or float or double when IsStoredAsNumber => JsonNode.Parse(
                Convert.ToString(constant, CultureInfo.InvariantCulture)!
            ),
            _ => throw Expressions.Refuse(Source, "compare it with a value of its own type"),
        };
        return json is null or JsonValue
            ? json
            : throw Expressions.Refuse(Source, "it is stored as an object or a list; compare its parts");
    }

    /// <summary>
    /// The member's value in a new object. One from a clock or from chance would differ each time, and no index would
    /// fit. Such a member is left out only with the default of its type, as a computed one is.
    /// </summary>
    private object? MissingOf(NamedMember member)
    {
        if (member.Get is { } get && Shape.TryRead("{}") is { } one && Shape.TryRead("{}") is { } other)
        {
            var value = get(one);

            if (!IsOfClock(value) && (value is not (ValueType or string) || value.Equals(get(other))))
                return value;
        }

        return Expressions.DefaultOf(member.Shape.Declared);
    }

    /// <summary>A time of our age, or a number that is about the present in seconds, milliseconds or ticks.</summary>
    private static bool IsOfClock(object? value)
    {
        var now = DateTimeOffset.UtcNow;
        var year = (value as DateTime?)?.Year ?? (value as DateTimeOffset?)?.Year ?? (value as DateOnly?)?.Year;
        return year is > 2000 and < 9999
            || IsNear(now.ToUnixTimeSeconds(), 1)
            || IsNear(now.ToUnixTimeMilliseconds(), 1000)
            || IsNear(now.Ticks, TimeSpan.TicksPerSecond);

        bool IsNear(double present, double second) =>
            value is int or uint or long or double
            && Math.Abs(Convert.ToDouble(value, CultureInfo.InvariantCulture) - present)
                < second * TimeSpan.SecondsPerDay;
    }
}
