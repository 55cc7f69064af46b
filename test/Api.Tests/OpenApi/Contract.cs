using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Api.Requests;
using Json.Schema;
using Microsoft.AspNetCore.WebUtilities;

namespace GrainDb.Api.Tests.OpenApi;

/// <summary>An answer, with what the document needs to know of its request.</summary>
internal sealed record Answer(string Method, string Target, int Status, string? ContentType, byte[] Body)
{
    public string Accept { get; init; } = "";

    public IReadOnlyList<string> HeaderNames { get; init; } = [];
}

/// <summary>
/// Finds what differs from the committed <c>docs/openapi.json</c>. It is stricter than the document, which leaves room
/// for later releases: a member or one of our headers that the document does not name is a fault too.
/// </summary>
internal static class Contract
{
    private const string ProblemType = "application/problem+json";

    private static readonly JsonElement Document = JsonElement.Parse(
        File.ReadAllBytes(Path.Combine(Repository.Root, "docs", "openapi.json"))
    );

    private static readonly ConcurrentDictionary<string, JsonSchema> Schemas = new(StringComparer.Ordinal);
    private static readonly Lock Evaluating = new();

    public static IReadOnlyList<Operation> Operations { get; } =
    [
        .. from path in Document.GetProperty("paths").EnumerateObject()
        from method in path.Value.EnumerateObject()
        select new Operation(method.Name.ToUpperInvariant(), path.Name, method.Value),
    ];

    public static Operation? Find(string method, string target)
    {
        var segments = RawTarget.Parse(target).Path.ToString().Split('/');
        // Routing ignores a slash at the end.
        if (segments is [_, _, _, ""])
            segments = segments[..^1];
        var found = Operations.FirstOrDefault(operation => operation.Method == method && operation.Matches(segments));
        var hasKey64 = QueryOf(target).ContainsKey("key64");
        // These two rules stand in descriptions, because OpenAPI has one operation for a method and a path.
        if (method == "HEAD" && (found is null || (found.Id == "headKey64" && !hasKey64)))
            return Find("GET", target);
        return hasKey64 && found?.Id is "scanKeys" or "scanTransactionKeys" ? Find(method, $"{found.Path}/key") : found;
    }

    public static IEnumerable<string> FaultsOf(Answer answer)
    {
        var operation = Find(answer.Method, answer.Target);
        var faults =
            operation is not null ? FaultsOf(answer, operation)
            : answer.ContentType == ProblemType
                ? answer.Method == "HEAD" ? []
                    : FaultsOfProblem(answer.Body)
            : answer.Target == "/openapi/v1.json" ? []
            : ["the document has no such route"];
        return faults.Select(fault => $"{operation?.Id ?? answer.Target} {answer.Status}: {fault}");
    }

    public static IEnumerable<string> FaultsOfProblem(byte[] body) =>
        Validate(Component("Problem"), Encoding.UTF8.GetString(body));

    /// <summary>The document must admit a JSON body that the server has accepted.</summary>
    public static IEnumerable<string> FaultsOfRequest(string method, string target, string json) =>
        Find(method, target) is { } operation
        && At(operation.Json, "requestBody", "content", "application/json", "schema") is { } schema
            ? Validate(schema, json).Select(fault => $"request of {operation.Id}: {fault}")
            : [];

    public static void AssertKept(IEnumerable<string> faults)
    {
        if (faults.Distinct(StringComparer.Ordinal).Take(20).ToList() is [_, ..] found)
            Assert.Fail($"Not as docs/openapi.json says:\n{string.Join('\n', found)}");
    }

    private static IEnumerable<string> FaultsOf(Answer answer, Operation operation)
    {
        var listed = At(operation.Json, "responses", answer.Status.ToString(CultureInfo.InvariantCulture));
        if (answer.Status >= 400)
            return FaultsOfBody(answer, listed ?? operation.Json.GetProperty("responses").GetProperty("default"));
        if (listed is not { } response)
            return ["the status is not listed"];
        var query = QueryOf(answer.Target);
        var headers = answer
            .HeaderNames.Where(name =>
                name is "ETag" or "Location" || name.StartsWith("GrainDb-", StringComparison.Ordinal)
            )
            .Where(name => At(response, "headers", name) is null)
            .Select(name => $"the header {name} is not listed");
        var variant = query
            .Select(parameter => $"{parameter.Key}={parameter.Value}")
            .Concat(
                answer.ContentType is { } type && answer.Accept.Contains(type, StringComparison.OrdinalIgnoreCase)
                    ? [$"Accept: {type}"]
                    : []
            )
            .Select(condition => At(operation.Json, "x-variants", condition))
            .FirstOrDefault(found => found is not null);
        return headers.Concat(FaultsOfBody(answer, variant ?? response));
    }

    private static IEnumerable<string> FaultsOfBody(Answer answer, JsonElement response)
    {
        if (answer.Method == "HEAD")
            return [];
        if (At(response, "content") is not { } content)
            return answer.Body is [] ? [] : ["a body, where none is described"];
        if (answer.ContentType?.Split(';')[0] is not { } type)
            return ["no body, where one is described"];
        if ((At(content, type, "schema") ?? At(content, "*/*", "schema")) is not { } schema)
            return [$"the media type {type} is not listed"];
        if (At(schema, "format")?.GetString() == "binary")
            return [];
        var text = Encoding.UTF8.GetString(answer.Body);
        var values = type switch
        {
            "application/x-ndjson" => text.Split('\n', StringSplitOptions.RemoveEmptyEntries),
            "text/event-stream" => text.Split('\n')
                .Where(line => line.StartsWith("data: ", StringComparison.Ordinal))
                .Select(line => line["data: ".Length..]),
            _ => [text],
        };
        return values.SelectMany(value => Validate(schema, value));
    }

    private static List<string> Validate(JsonElement described, string json)
    {
        // The server neither checks nor changes a stored value, so one of the type JSON may be none.
        if (described.GetPropertyCount() == 0)
            return [];
        var schema = Schemas.GetOrAdd(described.GetRawText(), text =>
            JsonSchema.FromText(Close(JsonElement.Parse(text)).ToJsonString(), new() { Dialect = Dialect.Draft202012 })
        );
        var value = JsonElement.Parse(json, new() { MaxDepth = 1000 });
        lock (Evaluating)
        {
            var options = new EvaluationOptions { RequireFormatValidation = true };
            if (schema.Evaluate(value, options).IsValid)
                return [];
            options.OutputFormat = OutputFormat.Hierarchical;
            return [.. ErrorsOf(schema.Evaluate(value, options)).DefaultIfEmpty("not valid")];
        }
    }

    private static IEnumerable<string> ErrorsOf(EvaluationResults results) =>
        results.IsValid
            ? []
            : (results.Errors ?? [])
                .Select(error => $"#{results.InstanceLocation}: {error.Value}")
                .Concat((results.Details ?? []).SelectMany(ErrorsOf));

    /// <summary>Copies a schema with the components that it uses, and forbids members that it does not name.</summary>
    private static JsonObject Close(JsonElement schema)
    {
        var named = new JsonObject();
        var root = Close(schema, named);
        root["$defs"] = named;
        return root;
    }

    /// <summary>Adds each component to <paramref name="named"/> once, because a condition has conditions.</summary>
    private static JsonObject Close(JsonElement schema, JsonObject named)
    {
        if (At(schema, "$ref")?.GetString()!.Split('/')[^1] is { } name)
        {
            if (named.TryAdd(name, value: null))
                named[name] = Close(Component(name), named);
            return new() { ["$ref"] = $"#/$defs/{name}" };
        }

        var closed = new JsonObject();
        if (At(schema, "properties") is not null)
            closed["additionalProperties"] = false;
        foreach (var keyword in schema.EnumerateObject().Where(keyword => keyword.Name != "description"))
            closed[keyword.Name] = keyword.Name switch
            {
                "items" or "additionalProperties" => Close(keyword.Value, named),
                "anyOf" => new JsonArray([.. keyword.Value.EnumerateArray().Select(each => Close(each, named))]),
                "properties" => new JsonObject(
                    keyword
                        .Value.EnumerateObject()
                        .Select(member => KeyValuePair.Create(member.Name, (JsonNode?)Close(member.Value, named)))
                ),
                _ => JsonNode.Parse(keyword.Value.GetRawText()),
            };
        return closed;
    }

    private static JsonElement Component(string name) => At(Document, "components", "schemas", name)!.Value;

    private static Dictionary<string, Microsoft.Extensions.Primitives.StringValues> QueryOf(string target) =>
        QueryHelpers.ParseQuery(target.Split('?', 2).ElementAtOrDefault(1));

    private static JsonElement? At(JsonElement element, params string[] path)
    {
        foreach (var name in path)
        {
            if (!element.TryGetProperty(name, out var inner))
                return null;
            element = inner;
        }

        return element;
    }

    internal sealed record Operation(string Method, string Path, JsonElement Json)
    {
        private readonly string[] _template = Path.Split('/');

        public string Id => Json.GetProperty("operationId").GetString()!;

        // A key is the rest of the path, with its slashes.
        public bool Matches(string[] segments) =>
            (_template[^1] == "{key}" ? segments.Length >= _template.Length : segments.Length == _template.Length)
            && _template
                .Zip(segments)
                .All(pair =>
                    pair.First is ['{', ..] || pair.First.Equals(pair.Second, StringComparison.OrdinalIgnoreCase)
                );
    }
}
