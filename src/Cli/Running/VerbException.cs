namespace GrainDb.Cli.Running;

/// <summary>
/// Ends a verb with an exit code and one line on standard error. The line says what was wrong and what to do.
/// </summary>
internal sealed class VerbException(string message, int exitCode = ExitCode.WrongInput) : Exception(message)
{
    public int Code { get; } = exitCode;
}
