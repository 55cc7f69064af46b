using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Gives further keys their entries at the timestamp <c>done</c>, between two steps of an indexer. It collects the
/// entries of consecutive keys in a chunk, records the chunk's end, and writes it while it collects the next.
/// </summary>
/// <remarks>
/// It reads one range at a time. A chunk then has consecutive keys, so a single key in the row tells what a successor
/// must repeat. Writing is the slower part anyway.
/// </remarks>
internal sealed class IndexBuild(
    CatalogIndex index,
    IndexContext context,
    EntryWriter writer,
    Timestamp done,
    CancellationToken stopping
)
{
    /// <summary>Then it ends its chunk for a step, so that <c>done</c> stays well within any retention.</summary>
    private static readonly TimeSpan BetweenSteps = TimeSpan.FromSeconds(10);

    /// <summary>The passed keys that the stored row does not show yet. After a failure they are passed again.</summary>
    public long UnrecordedKeys { get; private set; }

    /// <summary>Returns the number of keys of each page, and a zero when all is committed.</summary>
    public async IAsyncEnumerable<int> RunAsync()
    {
        var budget = new TimeBudget(context.Time, BetweenSteps);
        var reader = new DifferenceReader(index, context, writer.Row, done, stopping);
        var row = writer.Row with { Done = done };
        if (row.ChunkEnd is not null)
            await reader.HoldAsync(); // no step can run until that chunk is written
        var rest = reader.UnbuiltPart();
        var chunk = new EntryChunk(context);
        var keysOfChunk = 0L;
        try
        {
            for (var next = reader.BeginPage(rest, done, isOfBuild: true); next is not null; )
            {
                var page = await next;
                var pending = IndexFaults.NoChunkEnd ? row : row.Writing(page.NextKey);
                var written = pending.Reaching(page.NextKey);
                var goesOn = written.Built is not null && (written.ChunkEnd is not null || !budget.IsOver);
                next = goesOn ? reader.BeginPage(rest with { Start = written.Built! }, done, isOfBuild: true) : null;
                chunk.Add(page.Entries);
                keysOfChunk += page.Keys;
                UnrecordedKeys += page.Keys;
                yield return page.Keys;
                if (!goesOn)
                    await writer.FinishAsync(pending, written, chunk, stopping);
                else if (chunk.IsFull)
                {
                    await writer.BeginAsync(pending, chunk, stopping);
                    chunk = new(context);
                    row = written;
                    UnrecordedKeys = keysOfChunk;
                    keysOfChunk = 0;
                }
            }
        }
        finally
        {
            chunk.Dispose();
        }

        UnrecordedKeys = 0;
        yield return 0;
    }
}
