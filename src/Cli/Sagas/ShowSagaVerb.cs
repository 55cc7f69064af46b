using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Sagas;

internal sealed class ShowSagaVerb : SagaVerb
{
    private readonly Argument<string> _id = IdArgument();
    private readonly Option<bool> _history = OptionTypes.Flag(
        "--history",
        "List its events instead, the oldest first."
    );

    public ShowSagaVerb()
        : base(
            "show",
            """
            Show a saga and its steps.
            Exit code 1: there is no such saga.
            Example: graindb saga show trip-4711
            """
        )
    {
        Add(_id);
        Add(_history);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var id = context.Get(_id);
        try
        {
            if (context.Get(_history))
                await PrintHistoryAsync(context, id, cancellationToken);
            else
                Print(context.Output, await context.Connection.ReadAsync(SagaCalls.Get(id), cancellationToken));
            return ExitCode.Success;
        }
        catch (GrainDbException exception) when (exception.Code == "saga_not_found")
        {
            throw new VerbException($"There is no saga '{id}'.", ExitCode.No);
        }
    }

    private static void Print(Output output, JsonElement saga)
    {
        output.Result(saga, Describe(saga));
        if (output.IsJson)
            return;
        output.Line(
            $"Definition {saga.Text("definition")} version {saga.Text("version")}, started {saga.Text("startedAt")}."
        );
        output.Line();
        using var table = output.Table("STEP", "SERVICE", "STATUS", "FAILED", "OUTPUT", "REASON");
        foreach (var step in saga.Items("steps"))
            table.Add(
                step.Text("name"),
                step.Text("service"),
                step.Text("status"),
                step.Text("failedAttempts"),
                OutputOf(step),
                step.Text("reason")
            );
    }

    /// <summary>An output that is a string is shown as its text, in which a backslash begins no escape.</summary>
    private static string OutputOf(JsonElement step) =>
        step.Member("output").ValueKind == JsonValueKind.String
            ? Shown.Cut(step.Text("output"))
            : Shown.Json(step.Text("output"));

    private static async Task PrintHistoryAsync(VerbContext context, string id, CancellationToken cancellationToken)
    {
        using var table = context.Output.Table("TIME", "EVENT", "STEP", "DETAIL", "REASON");
        await foreach (var row in context.Connection.Client.Sagas.HistoryAsync(id, cancellationToken))
        {
            if (context.Output.IsJson)
                context.Output.Json(row.Json);
            else
                table.Add(Shown.Time(row.At), row.Event, row.Step ?? "", DetailOf(row), row.Reason ?? "");
        }
    }

    private static string DetailOf(SagaHistoryEvent row) =>
        row.Event switch
        {
            "attemptFailed" => $"{(row.Json.Flag("isUndo") ? "undo " : "")}attempt {row.Json.Text("attempt")}",
            "signalReceived" => row.Json.Text("name"),
            "cancelRequested" => $"by {row.Json.Text("actor")}",
            "operator" => $"{row.Json.Text("action")} by {row.Json.Text("actor")}",
            "moved" => $"to version {row.Json.Text("version")} by {row.Json.Text("actor")}",
            "ended" => row.Json.Text("status"),
            _ => "",
        };
}
