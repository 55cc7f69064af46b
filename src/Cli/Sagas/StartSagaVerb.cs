using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Sagas;

internal sealed class StartSagaVerb : SagaVerb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The definition." };
    private readonly Argument<string?> _file = new("FILE")
    {
        Description = "The input as JSON. Default: standard input, or null if that is empty or a terminal.",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string> _id = OptionTypes.Text(
        "--id",
        "ID",
        "The saga's id. The same start again is the same saga."
    );
    private readonly Option<int?> _version = OptionTypes.Count(
        "--definition-version",
        "The version of the definition. Default: the newest."
    );
    private readonly Option<bool> _wait = OptionTypes.Flag("--wait", "Wait for its end. Ctrl+C ends only the waiting.");

    public StartSagaVerb()
        : base(
            "start",
            """
            Start a saga.
            Exit code 1: with --wait, it has ended and is not completed.
            Example: graindb saga start trip --id trip-4711 input.json --wait
            """
        )
    {
        _id.Required = true;
        Add(_name);
        Add(_file);
        Add(_id);
        Add(_version);
        Add(_wait);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (id, file) = (context.Get(_id)!, context.Get(_file));
        var input =
            file is null && context.Shell.IsInputTerminal
                ? []
                : await ReadDocumentAsync(context, file, cancellationToken);
        var start = SagaCalls.Start(context.Get(_name), context.Get(_version), id, input);
        if (!context.Get(_wait))
            return await ChangeAsync(context, start, cancellationToken);
        var saga = await context.Connection.ReadAsync(start, cancellationToken);
        saga = await WaitAsync(context, saga, cancellationToken);
        context.Output.Result(saga, Describe(saga));
        return saga.Text("status") == "completed" ? ExitCode.Success : ExitCode.No;
    }

    private static async Task<JsonElement> WaitAsync(
        VerbContext context,
        JsonElement saga,
        CancellationToken cancellationToken
    )
    {
        var (id, noted) = (saga.Text("id"), "");
        try
        {
            while (saga.Text("endedAt") is "")
            {
                // Such a saga can wait for days, so say why.
                if (saga.Text("status") is "stuckForward" or "stuckBackward" && Describe(saga) != noted)
                    context.Output.Note(noted = Describe(saga));
                saga = await context.Connection.ReadAsync(
                    SagaCalls.Wait(id, context.Connection.Timeout),
                    cancellationToken
                );
            }

            return saga;
        }
        catch (GrainDbException failed)
        {
            throw new VerbException(
                $"Saga {id} has started, but its end is not known: {failed.Detail} ({failed.Code}) "
                    + "Run the same command again to wait for it.",
                ExitCode.OutcomeUnknown
            );
        }
    }
}
