using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Cluster;

/// <summary>Begins and follows operations that move ranges.</summary>
internal static class Operations
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static Option<bool> NoWaitOption() =>
        OptionTypes.Flag("--no-wait", "End as soon as the operation has begun. graindb status shows it.");

    public static bool IsRunning(JsonElement operation) => operation.Text("state") == "running";

    public static string Describe(JsonElement operation) =>
        $"Operation {operation.Text("id")} ({$"{operation.Text("kind")} {operation.Text("node")}".TrimEnd()}) "
        + $"is {operation.Text("state")}: {HowFar(operation)}";

    /// <summary>Posts to a route that answers with an operation, and prints how that ends.</summary>
    public static async Task<int> RunAsync(
        VerbContext context,
        string path,
        bool waits,
        CancellationToken cancellationToken
    )
    {
        var operation = await context.Connection.ChangeAsync(HttpMethod.Post, path, body: null, cancellationToken);
        return await FollowAsync(context, operation.Text("id"), operation, waits, cancellationToken);
    }

    /// <summary>
    /// Prints how an operation ends. It is fetched first, unless the request that began it has answered with it.
    /// </summary>
    public static async Task<int> FollowAsync(
        VerbContext context,
        string id,
        JsonElement? begun,
        bool waits,
        CancellationToken cancellationToken
    )
    {
        var path = $"/v1/operations/{UrlPath.Segment(id)}";
        JsonElement operation;
        try
        {
            operation = begun ?? await context.Connection.GetAsync(path, cancellationToken);
            using var progress = context.Output.Progress();
            while (waits && IsRunning(operation))
            {
                progress.Show(HowFar(operation), Moved(operation) / operation.Number("ranges"));
                await Task.Delay(PollInterval, cancellationToken);
                operation = await context.Connection.GetAsync(path, cancellationToken);
            }
        }
        catch (OperationCanceledException)
        {
            context.Output.Note($"Operation {id} goes on; graindb status shows it.");
            throw;
        }
        catch (GrainDbException exception)
        {
            throw new VerbException(
                $"Operation {id} has begun, but its state is unknown: {exception.Detail} ({exception.Code})",
                ExitCode.OutcomeUnknown
            );
        }

        context.Output.Result(operation, Describe(operation));
        return operation.Text("state") == "cancelled" ? ExitCode.No : ExitCode.Success;
    }

    private static int Moved(JsonElement operation) =>
        operation.Items("moves").Count(move => move.Text("state") == "done");

    /// <summary>
    /// Counts moves only while it runs, because an operation that has ended lists just the first ones.
    /// </summary>
    private static string HowFar(JsonElement operation) =>
        (IsRunning(operation) ? $"{Moved(operation)} of " : "")
        + $"{Shown.Count((long)operation.Number("ranges"), "range")}, "
        + $"{Shown.Size(operation.Number("movedBytes"))} moved"
        + (operation.Text("waitingFor") is { Length: > 0 } reason ? $"; waiting: {reason}" : "");
}
