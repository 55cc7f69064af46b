using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Removes one page of the stale entries that steps have left of large deletions, between two steps of an indexer.
/// <para>
/// It removes only entries of keys that are gone at <c>done</c>, so no query notices it. That needs <c>done</c> in the
/// stored row first, or a successor would promise entries of an earlier snapshot. A later step can put such an entry
/// again. It writes the row, so a batch of this sweep that comes late fails its check.
/// </para>
/// </summary>
internal sealed class IndexSweep(
    CatalogIndex index,
    IndexContext context,
    EntryWriter writer,
    Timestamp done,
    CancellationToken stopping
)
{
    /// <summary>A deletion has ended if no step has met it for this time.</summary>
    private static readonly TimeSpan AfterDeletion = TimeSpan.FromMilliseconds(500);

    /// <summary>Stale entries slow their queries down, so a long deletion does not have the nodes to itself.</summary>
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(5);

    /// <param name="row">With the present <c>done</c>.</param>
    /// <param name="passedAt">When a step has last passed a deletion; zero if this indexer has not seen one.</param>
    public static bool IsDue(ProgressRow row, Timestamp passedAt) =>
        row.Doing.IsZero
        && (
            row.Sweeping is not null
            || (
                row.Passed is { } passed
                && (row.Done >= passedAt.Add(AfterDeletion) || row.Done >= passed.Since.Add(LongestDelay))
            )
        );

    public async Task RunAsync()
    {
        // Later deletions begin an interval of their own, so that this one ends, and its old versions can go.
        var row = writer.Row with { Done = done };
        if (row.Sweeping is null)
            row = row with { Sweeping = row.Passed, Passed = null };
        var page = await new DifferenceReader(index, context, writer.Row, done, stopping).ReadStaleAsync(row.Sweeping!);
        var rest =
            page.NextKey is { } next && !DeletionFaults.SweepsOnePage ? row.Sweeping! with { Start = next } : null;
        using var chunk = new EntryChunk(context);
        chunk.Add(page.Entries);
        await writer.FinishAsync(row, row with { Sweeping = rest }, chunk, stopping);
    }
}
