using GrainDb.Cli;
using GrainDb.Silo;
using GrainDb.Silo.Exit;
using GrainDb.Silo.Hosting;
using GrainDb.Silo.Messages;

if (Verbs.Match(args) && !Commands.RecoversCatalog(args))
    return await Verbs.RunAsync(args);

try
{
    // The server handles its signals itself.
    return await Commands
        .Parse(args)
        .InvokeAsync(new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null });
}
catch (Exception exception) when (StartFailure.Explain(exception) is { } reason)
{
    Console.Error.WriteLine(Notice.Error(reason));
    return ExitCode.Refused;
}
catch (Exception exception)
{
    Console.Error.WriteLine(Notice.Error($"failed: {exception}"));
    return ExitCode.Failed;
}
