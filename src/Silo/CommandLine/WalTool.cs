using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Inspection;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Exit;

namespace GrainDb.Silo.CommandLine;

/// <summary>Runs <c>wal inspect</c>, <c>wal verify</c> and <c>wal replay</c>, which work offline.</summary>
internal static class WalTool
{
    public static int Inspect(string directory, TextWriter output)
    {
        WalInspector.Run(new NativeFileSystem(), Existing(directory), output, details: true, _ => [], Expect);
        return ExitCode.Success;
    }

    /// <summary>Returns <see cref="ExitCode.Failed"/> if the log is damaged.</summary>
    public static int Verify(string directory, TextWriter output) =>
        WalInspector.Run(new NativeFileSystem(), Existing(directory), output, details: false, FindDamagedRuns, Expect)
        == 0
            ? ExitCode.Success
            : ExitCode.Failed;

    /// <summary>Returns <see cref="ExitCode.Failed"/> if the directory of a range is still not whole.</summary>
    public static int Replay(string directory, TextWriter output)
    {
        var (files, isWhole) = (new NativeFileSystem(), true);
        try
        {
            if (WalInspector.Nodes(files, Existing(directory)) is not [_, ..] nodes)
                throw new StartRefusedException($"wal replay: '{directory}' is not the data directory of a node");
            foreach (var node in nodes)
            {
                var problems = StoppedJournal.Replay(files, node);
                problems.ForEach(problem => output.WriteLine($"problem {problem}"));
                if (problems is [])
                    output.WriteLine($"ok {node}: the logs have all that the journal had");
                isWhole &= problems is [];
            }
        }
        catch (Exception exception) when (exception is IOException or WalCorruptionException or NodeStartException)
        {
            throw new StartRefusedException($"wal replay: {exception.Message}", exception);
        }

        return isWhole ? ExitCode.Success : ExitCode.Failed;
    }

    private static IEnumerable<WalCorruptionException> FindDamagedRuns(string replica)
    {
        try
        {
            return [.. RunVerifier.Check(new NativeFileSystem(), replica, _ => true).Select(found => found.Damage)];
        }
        catch (Exception exception) when (exception is UnknownFormatException or InvalidDataException)
        {
            return [new(replica, 0, $"this program cannot check its runs: {exception.Message}")];
        }
    }

    private static string Existing(string directory) =>
        Directory.Exists(directory)
            ? directory
            : throw new StartRefusedException($"wal: there is no directory '{directory}'");

    private static ExpectedFiles Expect(string node) => StoppedJournal.Expect(new NativeFileSystem(), node);
}
