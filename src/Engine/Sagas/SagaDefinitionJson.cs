using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Values;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Reads and writes definitions as JSON. Authors may leave out members that have defaults. The stored, canonical form
/// has all that 0.7.0 knows, and later ones only if they are used, so stored definitions keep their hashes. Unknown
/// members are refused, because ignoring them would lose what the author meant.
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
            new Document
            {
                Deadline = definition.Deadline,
                Steps = [.. definition.Steps.Select(ToDocument)],
                Format = definition.Format == SagaDefinition.FirstFormat ? null : definition.Format,
            },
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
    /// <param name="defaultFormat">The format of JSON that names none. A stored one is then of the first.</param>
    /// <returns>Null if the definition is invalid.</returns>
    public static SagaDefinition? Read(
        string name,
        int version,
        ReadOnlySpan<byte> json,
        out IReadOnlyList<string> problems,
        int defaultFormat = SagaDefinition.FirstFormat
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
            if (document?.Format is { } unknown and not SagaDefinition.CurrentFormat)
            {
                problems = [$"format is {unknown}; leave it out, or write {SagaDefinition.CurrentFormat}"];
                return null;
            }

            var format = document?.Format ?? defaultFormat;
            var retry = format == SagaDefinition.FirstFormat ? SagaRetry.FirstDefault : SagaRetry.Default;
            var definition = new SagaDefinition(
                name,
                version,
                [.. (document?.Steps ?? []).Select(step => ToStep(step, retry))],
                document?.Deadline
            )
            {
                Format = format,
            };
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
            problems = ["a string contains half of a surrogate pair, which is not valid Unicode"];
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
            After = step.After,
            If = step.Condition,
            NeedsUndo = step.NeedsUndo ? null : false,
            Optional = step.IsOptional ? true : null,
        };

    private static SagaStep ToStep(StepDocument? step, SagaRetry defaults)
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
                retry?.FirstPause ?? defaults.FirstPause,
                retry?.Factor ?? defaults.Factor,
                retry?.LongestPause ?? defaults.LongestPause,
                retry?.ForwardAttempts ?? defaults.ForwardAttempts,
                retry?.BackwardAttempts ?? defaults.BackwardAttempts
            ),
            step?.WaitFor,
            step?.Input ?? default
        )
        {
            After = step?.After,
            Condition = step?.If,
            NeedsUndo = step?.NeedsUndo ?? true,
            IsOptional = step?.Optional ?? false,
        };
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

        public int? Format { get; init; }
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

        public TimeSpan? After { get; init; }

        public SagaCondition? If { get; init; }

        public bool? NeedsUndo { get; init; }

        public bool? Optional { get; init; }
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
