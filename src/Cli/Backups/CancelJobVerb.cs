using System.CommandLine;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Backups;

internal sealed class CancelJobVerb : Verb
{
    private readonly Argument<string> _job = new("JOB")
    {
        Description = "The job's id, as `graindb backup list` shows it.",
    };

    public CancelJobVerb()
        : base(
            "cancel",
            """
            End a running backup or restore, and delete what it has written.
            Exit code 1: the job was done already.
            Example: graindb backup cancel 5f0c6d1e8a7b4c2d9e3f1a0b7c6d5e4f
            """
        ) => Add(_job);

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var job = await context.Connection.ChangeAsync(
            HttpMethod.Delete,
            Jobs.PathOf(context.Get(_job)),
            body: null,
            cancellationToken
        );
        if (job.Text("state") == "done")
            throw new VerbException($"The {job.Text("kind")} was done already.", ExitCode.No);
        context.Output.Result(job, $"The {job.Text("kind")} has ended: {job.Text("error")}.");
        return ExitCode.Success;
    }
}
