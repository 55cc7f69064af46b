using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Queries;

/// <summary>Reads the entries of several sources as one sequence of positions, in one direction.</summary>
/// <param name="index">Has the entries.</param>
/// <param name="isReverse">Whether the positions descend.</param>
/// <param name="scan">Scans the entries at the query's snapshot.</param>
internal sealed class EntryScan(CatalogIndex index, bool isReverse, Func<ScanQuery, ValueTask<ScanResult>> scan)
{
    public const int MaxEntriesAtOnce = 2_000;

    public bool IsReverse => isReverse;

    public Task<EntryBatch> ReadAsync(List<EntrySource> sources, int limit) =>
        sources is [var only] ? ScanAsync(only, limit) : MergeAsync(sources, limit);

    /// <summary>What is left of some sources at a resume key.</summary>
    public List<EntrySource> RestOf(IEnumerable<EntrySource> sources, byte[] resume) =>
        [
            .. sources
                .Select(source => source with { Positions = source.Positions.From(resume, isReverse) })
                .Where(source => !source.Positions.IsEmpty),
        ];

    /// <summary>The resume key before all of some sources.</summary>
    public byte[]? BeginningOf(List<EntrySource> sources) => FirstOf(sources.Select(each => Before(each.Positions)));

    public byte[] Before(EntryInterval positions) => isReverse ? positions.End : positions.Start;

    public byte[] Behind(EntryInterval positions) => isReverse ? positions.Start : positions.End;

    public byte[] ResumeAt(FoundEntry entry) => isReverse ? [.. entry.Position, 0] : entry.Position;

    private byte[]? FirstOf(IEnumerable<byte[]> positions) =>
        isReverse ? positions.Max(ByteOrder.Instance) : positions.Min(ByteOrder.Instance);

    private async Task<EntryBatch> ScanAsync(EntrySource source, int limit)
    {
        var (start, end) = source.Entries;
        var page = await scan(new(start, end, Timestamp.Zero, limit, isReverse, KeysOnly: true, ResumeKey: null));
        return new(
            [
                .. page.OrThrow()
                    .Items.Select(item => new FoundEntry(
                        source.PositionOf(item.Key.Span),
                        index.Layout.KeyOf(item.Key)
                    )),
            ],
            page.ResumeKey is { } resume ? source.PositionOf(resume) : null
        );
    }

    /// <summary>The positions are complete only as far as every source was read.</summary>
    private async Task<EntryBatch> MergeAsync(List<EntrySource> sources, int limit)
    {
        var share = Math.Min(limit, Math.Max(1, MaxEntriesAtOnce / sources.Count));
        var batches = await Task.WhenAll(sources.Select(source => ScanAsync(source, share)));
        var resume = FirstOf(batches.Select(batch => batch.Resume).OfType<byte[]>());
        var entries = batches
            .SelectMany(batch => batch.Entries)
            .Where(entry => resume is null || entry.Position.SequenceCompareTo(resume) >= 0 == isReverse)
            .DistinctBy(entry => entry.Position, ByteOrder.Instance)
            .OrderBy(entry => entry.Position, ByteOrder.Instance)
            .ToList();
        if (isReverse)
            entries.Reverse();
        return entries.Count > limit ? new(entries[..limit], ResumeAt(entries[limit])) : new(entries, resume);
    }
}

/// <summary>An entry of an index: its position in the answer, and the user's key.</summary>
internal sealed record FoundEntry(byte[] Position, ReadOnlyMemory<byte> Key);

/// <summary>Some entries, and the resume key behind them; null if their sources have no more.</summary>
internal sealed record EntryBatch(List<FoundEntry> Entries, byte[]? Resume);
