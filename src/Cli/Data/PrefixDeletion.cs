using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Core.Bulk;

namespace GrainDb.Cli.Data;

/// <summary>The part of <c>delete</c> that deletes many keys.</summary>
internal sealed class PrefixDeletion
{
    private readonly Option<string> _prefix = OptionTypes.Text(
        "--prefix",
        "PREFIX",
        "In place of KEY: all keys that begin with this. Not atomic: after a failure, run it again."
    );
    private readonly Option<bool> _all = OptionTypes.Flag("--all", "In place of KEY: all keys of the keyspace.");
    private readonly Option<bool> _dryRun = OptionTypes.Flag(
        "--dry-run",
        "With --prefix or --all: only count the keys."
    );

    public PrefixDeletion(Command verb)
    {
        verb.Add(_prefix);
        verb.Add(_all);
        verb.Add(_dryRun);
    }

    /// <summary>Returns the keys that the command line names; null if it names one key.</summary>
    /// <param name="context">The command line.</param>
    /// <param name="hasKey">Whether it has a KEY.</param>
    /// <param name="toKey">Reads the prefix.</param>
    public KeyRange? ReadRange(VerbContext context, bool hasKey, Func<string, Key> toKey) =>
        (hasKey, context.Get(_prefix), context.Get(_all)) switch
        {
            (true, null, false) => context.Get(_dryRun)
                ? throw new VerbException("--dry-run needs --prefix or --all.")
                : null,
            (false, null or "", true) => KeyRange.All,
            (false, "", false) => throw new VerbException("--prefix is empty. To delete all keys, add --all."),
            (false, { } prefix, false) => KeyRange.Prefix(toKey(prefix)),
            _ => throw new VerbException("Give one of KEY, --prefix and --all."),
        };

    public async Task RunAsync(
        VerbContext context,
        Keyspace<Blob> keyspace,
        KeyRange range,
        EventualLevel? level,
        CancellationToken cancellationToken
    )
    {
        var listed = await ListedRows.FindAsync(
            context,
            keyspace.Name,
            range.Start,
            level,
            asOf: null,
            cancellationToken
        );
        if (context.Get(_dryRun))
        {
            var count = listed is null
                ? await CountVerb.CountAsync(context.Output, keyspace, range, asOf: null, cancellationToken)
                : await listed.CountAsync(context.Output, cancellationToken);
            context.Output.Result(new { deleted = 0, wouldDelete = count }, $"Would delete {Keys(count)}.");
            return;
        }

        long deleted = 0;
        try
        {
            using var progress = context.Output.Progress();

            // The count finds only the keys that are left when it begins.
            await using var expected = new ExpectedKeys(
                async token => deleted + await keyspace.CountAsync(range, token),
                TimeProvider.System
            );
            if (listed is null)
                await keyspace.DeleteRangeAsync(range, Show, cancellationToken);
            else
                await listed.DeleteAsync(Show, cancellationToken);

            void Show(long soFar)
            {
                deleted = soFar;
                if (progress.IsDue)
                    progress.Show($"{Keys(soFar)} deleted", listed is null ? expected.ShareOf(soFar) : null);
            }
        }
        catch (Exception exception) when (deleted > 0 && exception is GrainDbException or OperationCanceledException)
        {
            context.Output.Note($"Deleted at least {Keys(deleted)}. Run it again to delete the rest.");
            throw;
        }

        context.Output.Result(new { deleted }, $"Deleted {Keys(deleted)}.");
    }

    private static string Keys(long count) => count == 1 ? "1 key" : $"{count} keys";
}
