using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Client;
using GrainDb.Shared;

namespace GrainDb.Cli.Running;

/// <summary>One thing that the command line does. A verb adds its arguments and options in its constructor.</summary>
/// <param name="name">The word after <c>graindb</c>.</param>
/// <param name="description">Its help. The list of verbs shows the first line.</param>
internal abstract class Verb(string name, string description) : Command(name, description)
{
    /// <summary>EPIPE, on Linux and macOS.</summary>
    public const int BrokenPipe = 32;

    /// <summary>Whether SIGHUP and SIGQUIT cancel it like Ctrl+C, and it may then take any time to clean up.</summary>
    public virtual bool MustFinish => false;

    /// <summary>
    /// The time limit of a request without <c>--timeout</c>. Long work should outlast a slow failover.
    /// </summary>
    protected virtual TimeSpan DefaultTimeout => CommonOptions.UsualTimeout;

    /// <summary>Runs the verb, and turns its failure into a message and an <see cref="ExitCode"/>.</summary>
    public async Task<int> ExecuteAsync(
        ParseResult parsed,
        CommonOptions common,
        Shell shell,
        CancellationToken cancellationToken
    )
    {
        try
        {
            using var context = new VerbContext(parsed, common, shell, DefaultTimeout);
            return await RunAsync(context, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return ExitCode.Interrupted;
        }
        catch (IOException exception) when (exception.HResult == BrokenPipe)
        {
            return ExitCode.OutputClosed;
        }
        catch (Exception exception)
        {
            var (code, message) = Explain(exception);
            shell.Errors.WriteLine($"graindb: {Shown.Line(message)}");
            return code;
        }
    }

    /// <returns>An <see cref="ExitCode"/>.</returns>
    protected abstract Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken);

    private static string KeysOf(GrainDbException failed) => ErrorText.List([.. failed.Keys]);

    private static (int Code, string Message) Explain(Exception exception) =>
        exception switch
        {
            VerbException ended => (ended.Code, ended.Message),
            GrainDbException { Outcome: not Outcome.NotApplied } failed => (
                ExitCode.OutcomeUnknown,
                $"{failed.Detail} ({failed.Code}){KeysOf(failed)} The request may have taken effect."
            ),
            GrainDbException { Code: "no_answer" } failed => (
                ExitCode.Failed,
                $"{failed.Detail} ({failed.Code}) Name a running node with --endpoint or "
                    + $"{CommonOptions.EndpointVariable}."
            ),
            GrainDbException { Code: "unauthenticated" } failed => (
                ExitCode.Failed,
                $"The API key in {CommonOptions.KeyVariable} is missing, wrong, expired or revoked. ({failed.Code})"
            ),
            GrainDbException failed => (ExitCode.Failed, $"{failed.Detail} ({failed.Code}){KeysOf(failed)}"),
            // The client checks addresses and headers before it sends anything.
            ArgumentException wrong => (
                ExitCode.WrongInput,
                wrong.Message.Replace($" (Parameter '{wrong.ParamName}')", "", StringComparison.Ordinal)
            ),
            IOException or UnauthorizedAccessException => (ExitCode.WrongInput, exception.Message),
            JsonException => (
                ExitCode.OutcomeUnknown,
                $"The response is not that of a GrainDb server; check --endpoint. {exception.Message}"
            ),
            _ => (ExitCode.OutcomeUnknown, $"failed: {exception}"),
        };
}
