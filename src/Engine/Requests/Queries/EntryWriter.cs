using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Writes the entries of an index and its <see cref="ProgressRow"/>. Each transaction checks that nobody else has
/// written that row. A few entries are committed together with the row. For many, the row first records what is being
/// written. Whoever finds it so writes the same entries again, so a batch that comes late or twice does no harm.
/// After any failure the indexer needs a new writer, which reads the row again.
/// </summary>
internal sealed class EntryWriter(CatalogIndex index, IndexContext context)
{
    /// <summary>The chunk that is being written while its caller collects the next.</summary>
    private Task _writing = Task.CompletedTask;

    /// <summary>Those of the written chunks, which the next row gets.</summary>
    private int _lenientMarks;

    /// <summary>The stored row.</summary>
    public ProgressRow Row { get; private set; } =
        new(context.Clock.Now(), Timestamp.Zero, Built: [])
        {
            NarrowFrom = IndexFaults.BuildsNarrow ? [] : null,
            StrictFrom = context.MayBeLenient && !IndexFaults.NeedsWidening ? null : [],
        };

    /// <summary>A timestamp at which <see cref="Row"/> was current.</summary>
    public Timestamp SeenAt { get; private set; }

    /// <summary>Of the stored row; zero if there is none yet.</summary>
    public Timestamp Version { get; private set; }

    public async Task LoadAsync(CancellationToken stopping)
    {
        var read = await context.Keys.ReadAsync(
            index.Entries,
            ProgressRow.Key,
            Timestamp.Zero,
            ReadConsistency.Linearizable,
            IndexContext.CallTimeout,
            stopping
        );
        if (read.OrThrow().Found)
            (Row, Version) = (ProgressRow.Decode(read.Value.Span), read.Version);
        SeenAt = read.ReadTimestamp;
    }

    /// <summary>Whether the entries of one more key might not fit into the transaction of the row.</summary>
    public bool FillsTransaction(EntryBuffer entries) =>
        entries.Count >= context.Sizes.Transaction || entries.Length >= ComputedEntries.FullBytes;

    /// <summary>Commits the row together with a <see cref="EntryPage">page</see> of entries.</summary>
    public async Task CommitAsync(ProgressRow next, byte[] page, CancellationToken stopping)
    {
        using var chunk = new EntryChunk(context);
        chunk.Add(page);
        await chunk.SortAsync(isUrgent: true);
        await CommitAsync(next, chunk, stopping);
    }

    /// <summary>Begins to write a chunk, once the previous one is written. It disposes the chunk.</summary>
    /// <param name="pending">The row that has a successor write these entries again.</param>
    /// <param name="chunk">Not sorted yet.</param>
    /// <param name="stopping">Ends the writing.</param>
    public async Task BeginAsync(ProgressRow pending, EntryChunk chunk, CancellationToken stopping)
    {
        await chunk.SortAsync(isUrgent: pending.Built is null);
        await BeginSortedAsync(pending, chunk, stopping);
    }

    /// <summary>Writes the last chunk, and commits the row that follows it.</summary>
    public async Task FinishAsync(ProgressRow pending, ProgressRow next, EntryChunk chunk, CancellationToken stopping)
    {
        await chunk.SortAsync(isUrgent: pending.Built is null);
        var isSmall = chunk.Count <= context.Sizes.Transaction && chunk.Bytes <= ComputedEntries.FullBytes;
        if (!isSmall)
            await BeginSortedAsync(pending, chunk, stopping);
        await CommitAsync(next, isSmall ? chunk : null, stopping);
    }

    private static void Pack(PackedWritesBuilder batch, EntryChunk chunk, int at)
    {
        if (chunk.IsPut(at))
            batch.Put(chunk[at], []);
        else
            batch.Delete(chunk[at]);
    }

    private async Task BeginSortedAsync(ProgressRow pending, EntryChunk chunk, CancellationToken stopping)
    {
        await _writing;
        _lenientMarks |= chunk.LenientMarks;
        if (pending != Row with { LenientMarks = pending.LenientMarks })
            await CommitAsync(pending, chunk: null, stopping);
        _writing = WriteAsync(chunk, stopping);
        _writing.Abandon(); // if the caller fails before it asks again
    }

    private async Task CommitAsync(ProgressRow next, EntryChunk? chunk, CancellationToken stopping)
    {
        await _writing;
        next = next with { LenientMarks = Row.LenientMarks | _lenientMarks | (chunk?.LenientMarks ?? 0) };
        var writes = new PackedWritesBuilder(index.Entries);
        writes.Put(ProgressRow.Key.Span, next.Encode());
        for (var at = 0; at < chunk?.Count; at++)
            Pack(writes, chunk, at);
        var committed = await TransactAsync(writes.Build(writer: 0), stopping);
        (Row, Version, SeenAt) = (next, committed, committed);
    }

    private async Task WriteAsync(EntryChunk chunk, CancellationToken stopping)
    {
        using (chunk)
        {
            var isOfBuild = Row.ChunkEnd is not null;
            if (!isOfBuild || !await new EntryFileWriter(index, context, chunk, Version).TryWriteAsync(stopping))
                await WriteBatchesAsync(chunk, stopping);
        }
    }

    /// <summary>
    /// Each batch lies in one range, and does not write the row, so that range commits it without intents. The next
    /// batch is sent while this one is replicated.
    /// </summary>
    private async Task WriteBatchesAsync(EntryChunk chunk, CancellationToken stopping)
    {
        var batch = new PackedWritesBuilder(index.Entries);
        var previous = Task.CompletedTask;
        for (var from = 0; from < chunk.Count; )
        {
            var range = index.FindEntries(context.Catalog.Current!)?.Find(chunk[from]);
            var end = range?.End is { } bound ? chunk.CountBelow(bound) : chunk.Count;
            for (; from < end && batch.Count < context.Sizes.Batch && !batch.IsFull; from++)
                Pack(batch, chunk, from);
            var sent = TransactAsync(batch.Build(writer: 0), stopping);
            sent.Abandon();
            await previous;
            previous = sent;
        }

        await previous;
    }

    private async Task<Timestamp> TransactAsync(PackedWrites writes, CancellationToken stopping)
    {
        var kind = Version.IsZero ? CheckKind.NotExists : CheckKind.VersionEquals;
        var isChecked = !IndexFaults.NoRowCheck && !(IndexFaults.NoBatchCheck && writes.KeyAt(0).Span is not [0]);
        var request = new TransactRequest
        {
            Checks = isChecked ? [new(index.Entries, ProgressRow.Key, kind, Version, default)] : [],
            Writes = writes,
        };
        var result = await context.Transactions.TransactAsync(request, IndexContext.CallTimeout, stopping);
        if (!result.OrThrow().Committed)
            throw new GrainDbException(Failure.NotApplied(ErrorCode.VersionMismatch, "another indexer has written"));
        return result.CommitTimestamp;
    }
}
