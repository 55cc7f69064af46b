using System.CommandLine;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;

namespace GrainDb.Cli.Backups;

internal sealed class VerifyBackupVerb : Verb
{
    private readonly Argument<string> _file = new("FILE") { Description = "Path of a backup on this machine." };

    public VerifyBackupVerb()
        : base(
            "verify",
            """
            Check every byte of a backup, and of the backups that it continues. Needs no server.
            Exit code 1: the backup is not whole.
            Example: graindb backup verify /mnt/backups/monday.backup
            """
        ) => Add(_file);

    protected override Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var path = Path.GetFullPath(context.Get(_file));
        if (!File.Exists(path))
            throw new VerbException(
                $"{path} is no file; give the path of a file like monday{BackupDirectory.Extension}."
            );
        try
        {
            var files = new NativeFileSystem();
            var chain = new BackupDirectory(files, Path.GetDirectoryName(path)!).ChainOf(new BackupFile(files, path));
            var versions = CountVersions(context, chain, cancellationToken);
            var at = chain[0].Manifest.Timestamp;
            var keyspaces = SavedKeyspace.At(chain, at).Select(saved => saved.Part.Keyspace.Name).ToList();
            context.Output.Result(
                new
                {
                    Files = chain.Select(file => file.FileName),
                    Timestamp = at.ToString(),
                    Time = Shown.Time(at.ToTime()),
                    Keyspaces = keyspaces,
                    Versions = versions,
                },
                $"{chain[0].FileName} is whole: "
                    + $"{Shown.Count(keyspaces.Count, "keyspace")} at {Shown.Time(at.ToTime())}, "
                    + $"{Shown.Count(versions, "version")} in {Shown.Count(chain.Count, "file")}."
            );
            return Task.FromResult(ExitCode.Success);
        }
        catch (InvalidDataException exception)
        {
            throw new VerbException($"{exception.Message}.", ExitCode.No);
        }
    }

    private static long CountVersions(
        VerbContext context,
        IReadOnlyList<BackupFile> chain,
        CancellationToken cancellationToken
    )
    {
        using var progress = context.Output.Progress();
        var total = chain.SelectMany(file => file.Manifest.Parts).Sum(part => (double)part.Blocks.Length);
        var (versions, bytes) = (0L, 0L);
        foreach (var block in chain.SelectMany(file => file.ReadBlocks()))
        {
            cancellationToken.ThrowIfCancellationRequested();
            versions += VersionBlock.Decode(block).Count;
            bytes += block.Length;
            progress.Show(Shown.Size(bytes), bytes / total);
        }

        return versions;
    }
}
