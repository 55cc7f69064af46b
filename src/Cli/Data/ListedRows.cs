using System.Runtime.CompilerServices;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Remote;
using GrainDb.Client.Wire;

namespace GrainDb.Cli.Data;

/// <summary>The keys with a prefix in an eventual keyspace of any kind, for the verbs that work on many keys.</summary>
internal sealed class ListedRows(EventualKeyspace<Blob> keyspace, Key prefix)
{
    private const int DeletionsAtOnce = 32;

    private KeyListing Keys => keyspace.Listing(prefix) with { KeysOnly = true };

    /// <summary>Returns null if the keyspace is strong.</summary>
    /// <exception cref="VerbException">A level or a time is given, and does not fit the keyspace.</exception>
    public static async Task<ListedRows?> FindAsync(
        VerbContext context,
        string keyspace,
        Key prefix,
        EventualLevel? level,
        string? asOf,
        CancellationToken cancellationToken
    )
    {
        var rows = new ListedRows(context.Connection.Client.EventualKeyspace(keyspace).AtOrDefault(level), prefix);
        if (!await rows.Keys.IsPossibleAsync(cancellationToken))
            return level is null ? null : throw LevelOption.NotForStrong(keyspace);
        return asOf is null
            ? rows
            : throw new VerbException($"--as-of is for strong keyspaces. {keyspace} is eventual, and keeps no past.");
    }

    /// <summary>Reads one row for each key. The content of a data type is its value, as JSON.</summary>
    public async IAsyncEnumerable<Row> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var page in keyspace.Listing(prefix).ReadPagesAsync(cancellationToken))
        {
            foreach (var row in page.Items)
                yield return ToRow(row);
        }
    }

    /// <summary>Counts the keys, and shows how far that has come.</summary>
    public async Task<long> CountAsync(Output output, CancellationToken cancellationToken)
    {
        using var progress = output.Progress();
        var count = 0L;
        await foreach (var page in Keys.ReadPagesAsync(cancellationToken))
        {
            count += page.Items.Count;
            if (page.Cursor is not null)
                progress.Show($"{count} keys so far");
        }

        return count;
    }

    /// <summary>
    /// Deletes each key with its listed context. Without one, a replica that is behind would miss values.
    /// </summary>
    /// <param name="progress">Gets the number of deleted keys after each page, and after a failure.</param>
    /// <param name="cancellationToken">Ends the deletion.</param>
    public async Task DeleteAsync(Action<long> progress, CancellationToken cancellationToken)
    {
        var options = new ParallelOptions { MaxDegreeOfParallelism = DeletionsAtOnce };
        var deleted = 0L;
        try
        {
            await foreach (var page in Keys.ReadPagesAsync(cancellationToken))
            {
                // A failure lets the other requests end, so that their outcomes are known.
                await Parallel.ForEachAsync(page.Items, options, async (row, _) =>
                {
                    await keyspace.DeleteAsync(row.ReadKey(), row.Context, cancellationToken);
                    Interlocked.Increment(ref deleted);
                });
                progress(deleted);
            }
        }
        catch (GrainDbException failure)
        {
            if (failure.ForWholeCall(hasBegun: deleted > 0) is { } halfDone)
                throw halfDone;
            throw;
        }
        finally
        {
            progress(deleted);
        }
    }

    /// <summary>
    /// A put that was retried can leave equal siblings. They count as one value, with the latest expiry.
    /// </summary>
    private static Row ToRow(RowDocument listed)
    {
        var key = listed.ReadKey();
        if (listed.Siblings is null)
            return new(key, listed.ReadValue(), listed.ExpiresAt);
        List<Row> values =
        [
            .. listed
                .Siblings.OrderByDescending(sibling => sibling.ExpiresAt ?? DateTimeOffset.MaxValue)
                .Select(sibling => new Row(key, sibling.ReadValue(), sibling.ExpiresAt))
                .DistinctBy(sibling => sibling.Value),
        ];
        return values is [var only] ? only : new(key, Value: null, ExpiresAt: null) { Siblings = values };
    }
}
