using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;
using GrainDb.Engine.Sagas;
using GrainDb.Shared;

namespace GrainDb.Cli.Sagas;

/// <summary>What the verbs below <c>saga</c> share.</summary>
internal abstract class SagaVerb(string name, string description) : Verb(name, description)
{
    /// <summary>Room for UTF-16. The server checks the limit itself.</summary>
    private const int MaxFileBytes = 4 * SagaLimits.MaxDocumentBytes;

    protected static Argument<string> IdArgument() => new("ID") { Description = "The saga's id." };

    protected static int ToVersion(string digits) =>
        int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var version) && version >= 1
            ? version
            : throw new VerbException($"The version is '{digits}'; it must be a whole number from 1.");

    /// <summary>Reads a JSON document from a file or standard input.</summary>
    /// <returns>No bytes if no file is named, and standard input is empty.</returns>
    protected static async Task<byte[]> ReadDocumentAsync(
        VerbContext context,
        string? path,
        CancellationToken cancellationToken
    )
    {
        var json = JsonEncoding.ToUtf8(await context.ReadInputAsync(path, MaxFileBytes, cancellationToken));
        if (path is null && json.Length == 0)
            return json;
        var source = path is null or "-" ? "Standard input" : path;
        if (json.Length > SagaLimits.MaxDocumentBytes)
            throw new VerbException($"{source} has {json.Length} bytes; the limit is {SagaLimits.MaxDocumentBytes}.");
        return JsonInput.FindProblem(json) is { } problem ? throw new VerbException($"{source} {problem}.") : json;
    }

    /// <summary>Takes a value of the command line as JSON, or else as a text. Broken JSON is no text.</summary>
    /// <returns>No bytes for null.</returns>
    protected static byte[] ToDocument(string? value, string what)
    {
        if (value is null)
            return [];
        var json = Encoding.UTF8.GetBytes(value);
        if (JsonInput.FindProblem(json) is not { } problem)
            return json;
        return value.TrimStart() is ['{' or '[' or '"', ..]
            ? throw new VerbException($"{what} {problem}.")
            : JsonSerializer.SerializeToUtf8Bytes(value);
    }

    /// <summary>Sends a request whose answer is a saga, and prints that.</summary>
    protected static async Task<int> ChangeAsync(VerbContext context, Call call, CancellationToken cancellationToken)
    {
        var saga = await context.Connection.ReadAsync(call, cancellationToken);
        context.Output.Result(saga, Describe(saga));
        if (saga.Text("warning") is { Length: > 0 } warning)
            context.Output.Note($"Warning: {warning}.");
        return ExitCode.Success;
    }

    protected static string Describe(JsonElement saga) =>
        $"Saga {saga.Text("id")} is {StatusOf(saga)}"
        + (saga.Text("reason") is { Length: > 0 } reason ? $": {reason}" : ".");

    protected static string StatusOf(JsonElement saga) =>
        saga.Text("status") + (saga.Flag("paused") ? " (paused)" : "");
}
