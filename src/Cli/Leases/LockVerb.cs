using System.CommandLine;
using System.Globalization;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Leases;

internal sealed class LockVerb : KeyspaceVerb
{
    private const string FenceVariable = "GRAINDB_FENCE";

    /// <summary>How long the command has to end after a signal to stop. It keeps the lock meanwhile.</summary>
    private static readonly TimeSpan CommandStopTimeout = TimeSpan.FromSeconds(10);

    private readonly Argument<string> _key = new("KEY") { Description = "The key of the lock." };
    private readonly Argument<string[]> _command = new("COMMAND")
    {
        Description = "The program and its arguments, after --.",
        Arity = ArgumentArity.OneOrMore,
    };
    private readonly Option<TimeSpan?> _ttl = OptionTypes.Duration(
        "--ttl",
        "How long the lock outlives this process if it dies: 2s to 1h. Default: 10s."
    );
    private readonly Option<bool> _noWait = OptionTypes.Flag("--no-wait", "Do not wait if the lock is taken.");

    public LockVerb()
        : base(
            "lock",
            $"""
            Run a command while holding a lock.
            The command gets the fencing token in {FenceVariable}, and gives the exit code.
            Exit code 1: the lock is taken (--no-wait). 4: the lock was lost, and the command was killed.
            Example: graindb lock locks/reports -- ./write-reports.sh
            """
        )
    {
        Add(_key);
        Add(_command);
        Add(_ttl);
        Add(_noWait);
    }

    public override bool MustFinish => true;

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (locks, key, ttl) = (Keyspace(context), ToKey(context, context.Get(_key)), context.Get(_ttl));
        var words = context.Get(_command);
        var start = CommandSearch.Find(words[0], words[1..]);
        var holder = $"{Environment.MachineName}:{Environment.ProcessId}";
        await using var held = context.Get(_noWait)
            ? await locks.TryLockAsync(key, holder, ttl, cancellationToken) ?? throw No(context, key, "is locked")
            : await locks.LockAsync(key, holder, ttl, cancellationToken);
        if (held.Lost.IsCancellationRequested)
            throw Lost("before the command began");

        start.Environment[FenceVariable] = held.Token.ToString(CultureInfo.InvariantCulture);
        using var child = new ChildProcess(start, ChildProcess.TrySend);
        using (var interrupted = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, cancellationToken))
            await child.WaitAsync(interrupted.Token);

        // After a loss it gets no time to stop, because the next holder may already run.
        var exitCode = await child.EndAsync(CommandStopTimeout, Report, held.Lost);
        cancellationToken.ThrowIfCancellationRequested();
        return held.Lost.IsCancellationRequested ? throw Lost("while the command ran") : exitCode;

        void Report(string text)
        {
            try
            {
                context.Output.Note(text);
            }
            catch (IOException)
            {
                // After SIGHUP the terminal can be gone. That must not release the lock.
            }
        }

        VerbException Lost(string when) =>
            new($"The lock '{Shown.Key(key.Bytes)}' was lost {when}.", ExitCode.OutcomeUnknown);
    }
}
