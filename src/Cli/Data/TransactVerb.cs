using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;
using GrainDb.Shared;

namespace GrainDb.Cli.Data;

internal sealed class TransactVerb : Verb
{
    private const string Path = "/v1/transact";

    /// <summary>Four times the keys and values that a transaction can write.</summary>
    private const int MaxDocumentBytes = 64 * 1024 * 1024;

    private readonly Argument<string?> _file = new("FILE")
    {
        Description = "The body of POST /v1/transact. Default: standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string> _idempotencyKey = OptionTypes.Text(
        "--idempotency-key",
        "ID",
        "Runs with the same ID and document take effect once within ten minutes."
    );
    private readonly Option<bool> _repetition = OptionTypes.Flag(
        "--repetition",
        "An earlier run with this ID had an unknown outcome. A failed check then holds for both."
    );

    public TransactVerb()
        : base(
            "transact",
            """
            Run the checks, reads and writes of a JSON document as one transaction.
            Exit code 1: a check does not hold, and nothing is written.
            Example: graindb transact sale.json, where the file has
            {"checks": [{"keyspace":"default", "key":"stock", "atLeast":3}],
             "writes": [{"increment": {"keyspace":"default", "key":"stock", "by":-3}}]}
            """
        )
    {
        Add(_file);
        Add(_idempotencyKey);
        Add(_repetition);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        if (context.Get(_repetition) && context.Get(_idempotencyKey) is null)
            throw new VerbException("--repetition needs --idempotency-key.");
        var body = JsonEncoding.ToUtf8(
            await context.ReadInputAsync(context.Get(_file), MaxDocumentBytes, cancellationToken)
        );
        var request = Parse(body);
        var call =
            request.Items("writes").Count > 0
                ? Call.Write(HttpMethod.Post, Path, context.Get(_idempotencyKey), body, Connection.JsonType)
                : Call.Harmless(HttpMethod.Post, Path, body, Connection.JsonType);
        call.MayArriveAgain = context.Get(_repetition);
        var answer = await context.Connection.ReadAsync(call, cancellationToken);
        if (!answer.Flag("committed"))
            RetryRules.RequireFinal(call, answer.Flag("final"));
        if (context.Output.IsJson)
            context.Output.Json(json => json.WriteRawValue(answer.GetRawText()));
        else
            Print(context.Output, request, answer);
        return answer.Flag("committed") ? ExitCode.Success : ExitCode.No;
    }

    private static JsonElement Parse(byte[] body)
    {
        try
        {
            return JsonElement.Parse(body);
        }
        catch (JsonException exception)
        {
            throw new VerbException(
                $"The transaction is not valid JSON at line {exception.LineNumber + 1}, "
                    + $"byte {exception.BytePositionInLine + 1}."
            );
        }
    }

    private static void Print(Output output, JsonElement request, JsonElement answer)
    {
        output.Line(
            answer.Flag("committed")
                ? $"Committed {answer.Text("commitTimestamp")}".TrimEnd()
                : "Not committed: a check does not hold."
        );
        using var table = output.Table("STEP", "KEYSPACE", "KEY", "VALUE");
        foreach (var check in answer.Items("failedChecks"))
            table.Add($"failed checks[{check.Text("index")}]", check.Text("keyspace"), KeyOf(check), ValueOf(check));

        // The results follow the order of the request: reads, then writes.
        var reads = request.Items("reads").Select(read => (Name: "read", Value: read));
        var writes = request
            .Items("writes")
            .SelectMany(write => write.EnumerateObject())
            .Where(write => write.Value.ValueKind == JsonValueKind.Object);
        foreach (
            var ((step, operand), result) in reads
                .Concat(writes.Select(write => (write.Name, write.Value)))
                .Zip(answer.Items("results"))
        )
        {
            if (!result.TryGetProperty("items", out _))
                table.Add(step, operand.Text("keyspace"), KeyOf(operand), ValueOf(result));
            foreach (var item in result.Items("items"))
                table.Add(step, operand.Text("keyspace"), KeyOf(item), ValueOf(item));
        }
    }

    private static string KeyOf(JsonElement row) =>
        row.Text("key") is { Length: > 0 } key ? key : $"base64:{row.Text("key64")}";

    private static string ValueOf(JsonElement row)
    {
        if (
            row.Member("found").ValueKind == JsonValueKind.False
            || row.Member("exists").ValueKind == JsonValueKind.False
        )
            return "(does not exist)";
        return row.TryGetProperty("json", out _) || row.TryGetProperty("value64", out _)
            ? Values.Preview(row.Deserialize(WireJson.Default.RowDocument)!.ReadValue())
            : Shown.Cut(row.Text("value"));
    }
}
