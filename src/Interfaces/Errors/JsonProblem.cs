using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace GrainDb.Interfaces.Errors;

/// <summary>
/// Explains an error in a JSON document by its members and the values that they allow, without names of .NET types.
/// </summary>
public static class JsonProblem
{
    /// <summary>Returns a sentence that can follow the place of the error (<see cref="JsonException.Path"/>).</summary>
    /// <param name="exception">The error of the JSON reader.</param>
    /// <param name="type">The type as which the document was read.</param>
    public static string Describe(JsonException exception, JsonTypeInfo type)
    {
        ArgumentNullException.ThrowIfNull(exception);
        ArgumentNullException.ThrowIfNull(type);
        var (parent, name, value) = Find(type, exception.Path ?? "$");
        if (parent is not null && name is not null && value is null)
            return $"the member '{Shorten(name)}' is not known; "
                + $"known members are {string.Join(", ", parent.Properties.Select(member => member.Name))}.";
        if (name is not null && exception.Message.StartsWith("Duplicate property ", StringComparison.Ordinal))
            return $"the member '{Shorten(name)}' is given twice.";
        if (
            exception.InnerException is null or JsonException
            && !exception.Message.StartsWith("The JSON value could not be converted to ", StringComparison.Ordinal)
        )
            return WithoutPlace(exception.Message); // a syntax error, or the message of one of our converters
        return value is null ? "it does not have the expected form."
            : exception.InnerException is InvalidOperationException && IsWholeNumber(value) ? "a number is expected."
            : $"{Expected(value)} is expected.";
    }

    /// <summary>Follows a path like <c>$.lines[0].sku</c>.</summary>
    /// <returns>
    /// The object that has the last member, and its name, both null at the root; and the type of its value, null for an
    /// unknown member.
    /// </returns>
    private static (JsonTypeInfo? Parent, string? Name, Type? Value) Find(JsonTypeInfo root, string path)
    {
        var names = root.Options.PropertyNameCaseInsensitive
            ? StringComparison.OrdinalIgnoreCase
            : StringComparison.Ordinal;
        (JsonTypeInfo? Parent, string? Name, Type? Value) at = (null, null, root.Type);
        foreach (var step in Split(path))
        {
            if (
                at.Value is null
                || !root.Options.TryGetTypeInfo(Nullable.GetUnderlyingType(at.Value) ?? at.Value, out var type)
            )
                return (null, null, null);
            if (type.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
                at = (null, null, type.ElementType);
            else if (type.Kind == JsonTypeInfoKind.Object)
                at = (
                    type,
                    step,
                    type.Properties.FirstOrDefault(member => member.Name.Equals(step, names))?.PropertyType
                );
            else
                return (null, null, null); // a converter reads it, and its own message explains the error
        }

        return at;
    }

    /// <summary>
    /// A path has names with other characters than letters and digits as <c>['a name']</c>, and places in arrays as
    /// <c>[0]</c>.
    /// </summary>
    private static IEnumerable<string> Split(string path)
    {
        var at = 1;
        while (at < path.Length)
        {
            var isQuoted = path.AsSpan(at).StartsWith("['", StringComparison.Ordinal);
            var start = at + (isQuoted ? 2 : 1);
            var end =
                isQuoted ? path.IndexOf("']", start, StringComparison.Ordinal)
                : path[at] == '[' ? path.IndexOf(']', start)
                : path.AsSpan(start).IndexOfAny('.', '[') is >= 0 and var length ? start + length
                : path.Length;
            if (end < 0)
                end = path.Length;
            yield return path[start..end];
            at =
                end
                + (
                    isQuoted ? 2
                    : path[at] == '[' ? 1
                    : 0
                );
        }
    }

    private static bool IsWholeNumber(Type type) =>
        (Nullable.GetUnderlyingType(type) ?? type) is var number && (number == typeof(long) || number == typeof(int));

    private static string Expected(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsEnum)
            return $"one of {string.Join(", ", Enum.GetNames(type).Select(JsonNamingPolicy.CamelCase.ConvertName))}";
        if (type == typeof(string))
            return "a string";
        if (type == typeof(bool))
            return "true or false";
        if (type == typeof(long))
            return "a 64-bit integer";
        if (type == typeof(int))
            return "a 32-bit integer";
        if (type == typeof(double) || type == typeof(decimal))
            return "a number";
        var isList =
            type.IsGenericType
            && typeof(System.Collections.IEnumerable).IsAssignableFrom(type)
            && !typeof(System.Collections.IDictionary).IsAssignableFrom(type);
        return type.IsArray || isList ? "an array" : "an object";
    }

    private static string WithoutPlace(string message)
    {
        var place = message.IndexOf(" Path: ", StringComparison.Ordinal);
        if (place < 0)
            place = message.IndexOf(" LineNumber: ", StringComparison.Ordinal);
        return place < 0 ? message : message[..place];
    }

    internal static string Shorten(string name) => name.Length <= 64 ? name : $"{name[..64]}…";
}
