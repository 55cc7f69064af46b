using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client.Core.Steps;

/// <summary>Converts inputs and outputs of steps as keyspaces convert values.</summary>
[RequiresUnreferencedCode(ValueJson.NeedsReflection)]
[RequiresDynamicCode(ValueJson.NeedsReflection)]
internal static class StepJson
{
    /// <summary>A step must not take a missing or null member for a default.</summary>
    private static readonly JsonSerializerOptions Inputs = new(ReflectedTypes.Options)
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    private static readonly JsonElement Null = JsonElement.Parse("null");

    /// <exception cref="BrokenStepException">The input is no <typeparamref name="T"/>.</exception>
    public static T ReadInput<T>(JsonElement json)
    {
        var input = Read<T>(json, Inputs, "input");
        return input is null && !typeof(T).IsValueType
            ? throw new BrokenStepException($"the step's input is no {ValueJson.NameOf(typeof(T))}: it is null")
            : input;
    }

    /// <exception cref="BrokenStepException">The output is no <typeparamref name="T"/>.</exception>
    public static T ReadOutput<T>(JsonElement json) => Read<T>(json, ReflectedTypes.Options, "recorded output");

    /// <summary>Returns null for undefined JSON.</summary>
    public static CompensationCause? ReadCause(JsonElement json) =>
        Read<CompensationCause?>(json, JsonSerializerOptions.Web, "cause");

    /// <exception cref="BrokenStepException">The output cannot be JSON.</exception>
    public static JsonElement WriteOutput<T>(T output) =>
        Write("output", () => JsonElement.Parse(ValueJson.Write(output, ValueJson.Reflect<T>())));

    /// <exception cref="BrokenStepException">The details of a rejection cannot be JSON.</exception>
    public static JsonElement? WriteDetails(object? details) =>
        details is null
            ? null
            : Write("rejection", () =>
                JsonSerializer.SerializeToElement(details, details.GetType(), ReflectedTypes.Options)
            );

    private static JsonElement Write(string what, Func<JsonElement> write)
    {
        try
        {
            return write();
        }
        catch (Exception exception)
        {
            throw new BrokenStepException($"the step's {what} cannot be written: {exception.Message}", exception);
        }
    }

    private static T Read<T>(JsonElement json, JsonSerializerOptions options, string what)
    {
        try
        {
            return (json.ValueKind == JsonValueKind.Undefined ? Null : json).Deserialize<T>(options)!;
        }
        catch (Exception exception) // the type's constructor and converters may throw anything
        {
            throw new BrokenStepException(
                $"the step's {what} is no {ValueJson.NameOf(typeof(T))}: {exception.Message}",
                exception
            );
        }
    }
}
