using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Hosting;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Exit;

namespace GrainDb.Silo.CommandLine;

/// <summary>Runs <c>wal inspect DIR</c> and <c>wal verify DIR</c>, which read a log offline.</summary>
public static class WalTool
{
    public static int Inspect(string directory, TextWriter output)
    {
        WalInspector.Inspect(new NativeFileSystem(), Existing(directory), output);
        return ExitCode.Success;
    }

    /// <summary>Returns <see cref="ExitCode.Failed"/> if the log is damaged.</summary>
    public static int Verify(string directory, TextWriter output) =>
        WalInspector.Verify(new NativeFileSystem(), Existing(directory), output, FindDamagedRuns, NeedsJournal) == 0
            ? ExitCode.Success
            : ExitCode.Failed;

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

    private static bool NeedsJournal(string node)
    {
        try
        {
            return ReplicaManifest.Load(new NativeFileSystem(), node).HasJournal;
        }
        catch (Exception exception) when (exception is WalCorruptionException or NodeStartException)
        {
            return false; // the logs can be checked without a manifest
        }
    }
}
