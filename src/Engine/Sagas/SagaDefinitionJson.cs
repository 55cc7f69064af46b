using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Reads and writes definitions as JSON. Authors may leave out members that have defaults. The stored, canonical form
/// has all of them. Unknown members are refused, because ignoring them would lose what the author meant.
/// </summary>
internal static class SagaDefinitionJson
{
    /// <summary>The default timeout of a step.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    private static readonly JsonSerializerOptions Options = Create();

    /// <summary>Returns the canonical form. Equivalent definitions have the same one.</summary>
    public static byte[] Encode(SagaDefinition definition)
    {
        return JsonSerializer.SerializeToUtf8Bytes(
            new Document { Deadline = definition.Deadline, Steps = [.. definition.Steps.Select(ToDocument)] },
            Options
        );
    }

    /// <summary>Returns the SHA-256 of the canonical form, in hex.</summary>
    public static string HashOf(ReadOnlySpan<byte> canonical) => Convert.ToHexStringLower(SHA256.HashData(canonical));

    /// <summary>Reads a definition.</summary>
    /// <param name="name">The definition's name.</param>
    /// <param name="version">The definition's version.</param>
    /// <param name="json">The author's JSON, or the canonical form.</param>
    /// <param name="problems">Everything that is wrong with the definition; empty if it is valid.</param>
    /// <returns>Null if the definition is invalid.</returns>
    public static SagaDefinition? Read(
        string name,
        int version,
        ReadOnlySpan<byte> json,
        out IReadOnlyList<string> problems
    )
    {
        if (!Utf8.IsValid(json))
        {
            problems = ["the definition is not UTF-8"];
            return null;
        }

        try
        {
            var document = JsonSerializer.Deserialize<Document>(json, Options);
            var definition = new SagaDefinition(
                name,
                version,
                [.. (document?.Steps ?? []).Select(ToStep)],
                document?.Deadline
            );
            problems = definition.FindProblems();
            return problems.Count == 0 ? definition : null;
        }
        catch (JsonException exception)
        {
            problems =
            [
                $"at {exception.Path ?? "$"}: {JsonProblem.Describe(exception, Options.GetTypeInfo<Document>())}",
            ];
            return null;
        }
        catch (InvalidOperationException)
        {
            problems = ["a text contains half of a surrogate pair, which is not valid Unicode"];
            return null;
        }
    }

    private static StepDocument ToDocument(SagaStep step) =>
        new()
        {
            Name = step.Name,
            Service = step.Service,
            Action = step.Action,
            Compensation = step.Compensation,
            Kind = step.Kind,
            Group = step.Group,
            Timeout = step.Timeout,
            Retry = new RetryDocument
            {
                FirstPause = step.Retry.FirstPause,
                Factor = step.Retry.Factor,
                LongestPause = step.Retry.LongestPause,
                ForwardAttempts = step.Retry.ForwardAttempts,
                BackwardAttempts = step.Retry.BackwardAttempts,
            },
            WaitFor = step.WaitFor,
            Input = step.Input.ValueKind == JsonValueKind.Undefined ? null : step.Input,
        };

    private static SagaStep ToStep(StepDocument? step)
    {
        var retry = step?.Retry;
        return new SagaStep(
            step?.Name ?? "",
            step?.Service ?? "",
            step?.Action ?? "",
            step?.Compensation,
            step?.Kind ?? SagaStepKind.Compensatable,
            step?.Group,
            step?.Timeout ?? DefaultTimeout,
            new SagaRetry(
                retry?.FirstPause ?? SagaRetry.Default.FirstPause,
                retry?.Factor ?? SagaRetry.Default.Factor,
                retry?.LongestPause ?? SagaRetry.Default.LongestPause,
                retry?.ForwardAttempts ?? SagaRetry.Default.ForwardAttempts,
                retry?.BackwardAttempts ?? SagaRetry.Default.BackwardAttempts
            ),
            step?.WaitFor,
            step?.Input ?? default
        );
    }

    private static JsonSerializerOptions Create()
    {
        var options = new JsonSerializerOptions(JsonSerializerDefaults.Web)
        {
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
            NumberHandling = JsonNumberHandling.Strict,
            PropertyNameCaseInsensitive = false,
            UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
            AllowDuplicateProperties = false,
        };
        options.Converters.Add(new JsonStringEnumConverter(JsonNamingPolicy.CamelCase, allowIntegerValues: false));
        options.Converters.Add(new DurationConverter());
        options.MakeReadOnly(populateMissingResolver: true);
        return options;
    }

    private sealed record Document
    {
        public List<StepDocument?>? Steps { get; init; }

        public TimeSpan? Deadline { get; init; }
    }

    private sealed record StepDocument
    {
        public string? Name { get; init; }

        public string? Service { get; init; }

        public string? Action { get; init; }

        public string? Compensation { get; init; }

        public SagaStepKind? Kind { get; init; }

        public string? Group { get; init; }

        public TimeSpan? Timeout { get; init; }

        public RetryDocument? Retry { get; init; }

        public string? WaitFor { get; init; }

        public JsonElement? Input { get; init; }
    }

    private sealed record RetryDocument
    {
        public TimeSpan? FirstPause { get; init; }

        public double? Factor { get; init; }

        public TimeSpan? LongestPause { get; init; }

        public int? ForwardAttempts { get; init; }

        public int? BackwardAttempts { get; init; }
    }

    private sealed class DurationConverter : JsonConverter<TimeSpan>
    {
        public override TimeSpan Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType != JsonTokenType.String)
                throw new JsonException("a duration must be a string: a whole number with its unit, ms, s, m, h or d.");
            var text = reader.GetString()!;
            if (DurationText.TryParse(text, out var duration))
                return duration;
            throw new JsonException(
                $"'{(text.Length <= 64 ? text : text[..64])}' is not a duration; "
                    + "use a whole number with its unit, ms, s, m, h or d."
            );
        }

        public override void Write(Utf8JsonWriter writer, TimeSpan value, JsonSerializerOptions options) =>
            writer.WriteStringValue(DurationText.Format(value));
    }
}
