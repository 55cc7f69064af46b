using System.Text.Json;
using GrainDb.Client.Core.Values;
using GrainDb.Engine.Sagas;

namespace GrainDb.Server.Steps;

/// <summary>Converts inputs and outputs of steps as keyspaces convert values.</summary>
internal static class StepJson
{
    /// <summary>A saga gives null for a path that finds nothing. A step must not take that for a default.</summary>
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

    /// <exception cref="BrokenStepException">A saga cannot keep the output.</exception>
    public static JsonElement WriteOutput<T>(T output)
    {
        JsonElement json;
        try
        {
            json = JsonElement.Parse(ValueJson.Write(output, ValueJson.Reflect<T>()));
        }
        catch (Exception exception)
        {
            throw new BrokenStepException($"the step's output cannot be written: {exception.Message}", exception);
        }

        return SagaJson.WhyNot(json) is { } why
            ? throw new BrokenStepException($"the step's output is invalid: {why}")
            : json;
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
