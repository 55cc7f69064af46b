using System.Text.Json;
using System.Text.Json.Serialization;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// The member <c>if</c> of a step: one test of one value of the saga. A step whose condition is false is left out. A
/// condition that cannot be decided is not false, because a misspelled path would then leave a payment out silently.
/// </summary>
internal sealed record SagaCondition
{
    /// <summary>The path of the value.</summary>
    public string? Path { get; init; }

    /// <summary>What the value must be; undefined for another test.</summary>
    [JsonPropertyName("equals"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public JsonElement Is { get; init; }

    /// <summary>What the value must not be; undefined for another test.</summary>
    [JsonPropertyName("notEquals"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public JsonElement IsNot { get; init; }

    /// <summary>Whether the path must find something, or nothing; null for another test.</summary>
    public bool? Exists { get; init; }

    /// <summary>Null if <see cref="Path"/> is no path.</summary>
    internal SagaPath? Subject => Path is null ? null : SagaPath.Of(Path, isStrict: true);

    private JsonElement Operand => Is.ValueKind == JsonValueKind.Undefined ? IsNot : Is;

    /// <summary>Returns what is wrong with the condition, given the steps whose outputs it may use.</summary>
    public IEnumerable<string> FindProblems(IReadOnlySet<string> earlierSteps)
    {
        if (Subject is not { } path)
            yield return $"path is '{Path}'; it must begin with $., as in $.input.delivery";
        else if ((path.FindProblem(earlierSteps) ?? path.FindUnsupported()) is { } problem)
            yield return problem;
        bool[] tests =
        [
            Is.ValueKind != JsonValueKind.Undefined,
            IsNot.ValueKind != JsonValueKind.Undefined,
            Exists is not null,
        ];
        if (tests.Count(isGiven => isGiven) != 1)
            yield return "give exactly one of equals, notEquals and exists";
        if (SagaJson.WhyNot(Operand) is { } why)
            yield return $"its value is invalid: {why}";
        else if (SagaTemplate.Paths(Operand, isStrict: true).FirstOrDefault() is { } other)
            yield return $"'{other}' is a path; a condition compares with a constant";
    }

    /// <summary>Decides a valid condition.</summary>
    /// <param name="saga">The saga.</param>
    /// <param name="problem">Why the condition is neither true nor false; otherwise null.</param>
    public bool Holds(SagaState saga, out string? problem)
    {
        problem = null;
        var path = Subject!;
        var value = path.Resolve(saga);
        var isFound = value.ValueKind != JsonValueKind.Undefined;
        if (Exists is { } isWanted)
            return isFound == isWanted;
        if (!isFound && !path.IsOptional)
            problem = path.NotFound;
        else if (TypeOf(value) is { } found && TypeOf(Operand) is { } expected && found != expected)
            problem = $"'{path}' is {found}, and is compared with {expected}";
        return SagaJson.AreEqual(value, Operand) == (Is.ValueKind != JsonValueKind.Undefined);
    }

    /// <returns>Null for null and for nothing, which can be compared with every type.</returns>
    private static string? TypeOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.True or JsonValueKind.False => "a boolean",
            JsonValueKind.Number => "a number",
            JsonValueKind.String => "a string",
            JsonValueKind.Array => "an array",
            JsonValueKind.Object => "an object",
            _ => null,
        };
}
