using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Moves the entries from the timestamp <c>done</c> to a later one. For each changed key it writes the difference
/// between the entries at these two timestamps, and never those of a value in between. So the keys can come in any
/// order and any number of times, and a successor can repeat a step that is committed in part.
/// </summary>
internal sealed class IndexStep(
    CatalogIndex index,
    IndexContext context,
    EntryWriter writer,
    Timestamp done,
    CancellationToken stopping
)
{
    /// <summary>Each range answers with at least one whole commit, however small its share is.</summary>
    private const int RangesAtOnce = 32,
        MaxKeptBytes = 32 << 20;

    private readonly IndexFeed _feed = new(index, context, writer.Row.Done);

    /// <summary>The end of the step.</summary>
    public Timestamp UpTo { get; private set; }

    public bool HasChanges { get; private set; }

    /// <summary>Goes as far towards a timestamp as one answer of each range reaches.</summary>
    public async Task RunAsync(Timestamp wanted)
    {
        var doing = writer.Row.Doing;
        var (answers, reach) = await AskAllAsync(doing.IsZero ? wanted : doing);
        UpTo = doing.IsZero ? Timestamp.Later(done, reach) : doing;
        if (UpTo == done)
            return;

        await ApplyWholeAsync(answers.Where(answer => answer.Resolved >= UpTo).SelectMany(answer => answer.Changes));
        foreach (var (range, answer) in _feed.Ranges.Zip(answers).Where(each => each.Second.Resolved < UpTo))
            await ApplyInPartsAsync(range, answer);
        if (!writer.IsEmpty || !writer.Row.Doing.IsZero)
            await writer.CommitAsync(writer.Row with { Done = UpTo, Doing = Timestamp.Zero }, stopping);
    }

    private async Task<(List<RangeChangesResult> Answers, Timestamp Reach)> AskAllAsync(Timestamp wanted)
    {
        var (answers, reach, bytes) = (new List<RangeChangesResult>(), Timestamp.Max, 0L);
        foreach (var ranges in _feed.Ranges.Chunk(RangesAtOnce))
        {
            foreach (
                var answer in await Task.WhenAll(
                    ranges.Select(range => _feed.AskAsync(range, done, default, wanted, stopping))
                )
            )
            {
                reach = IndexFeed.ReachOf(answer) is var own && own < reach ? own : reach;
                bytes += answer.Changes.Sum(change => change.Bytes);
                answers.Add(bytes <= MaxKeptBytes || answer.Changes is [] ? answer : new() { Resolved = done });
            }
        }

        return (answers, reach);
    }

    /// <summary>With all changes of a key, the first tells whether it existed, and the last has its value.</summary>
    private async Task ApplyWholeAsync(IEnumerable<RangeChange> changes)
    {
        var replaced = new List<ChangedKey>();
        foreach (var versions in ByKey(changes))
        {
            var last = versions.Last();
            var changed = new ChangedKey(
                versions.Key,
                last.Deleted ? null : new(versions.Key, last.Version, last.ContentType, last.Value)
            );
            if (versions.First().Previous.IsZero)
                await ReplaceAsync(before: null, changed.After);
            else
                replaced.Add(changed);
        }

        await ReplaceAsync(replaced);
    }

    /// <summary>For a repeated step, an answer that was dropped, and very many expiries at once.</summary>
    private async Task ApplyInPartsAsync(RangeDescriptor range, RangeChangesResult answer)
    {
        var (after, expiredKey) = (done, default(ReadOnlyMemory<byte>));
        while (true)
        {
            var keys = ByKey(answer.Changes).ConvertAll(versions => versions.Key);
            for (var next = 0; next < keys.Count; )
            {
                var rows = await ReadSomeAsync(keys.Skip(next), UpTo);
                await ReplaceAsync([.. keys.Skip(next).Zip(rows, (key, row) => new ChangedKey(key, row))]);
                next += rows.Length;
            }

            if (answer.Resolved >= UpTo)
                return;
            if (answer.Resolved > after)
                (after, expiredKey) = (answer.Resolved, default);
            if (answer.Changes is [.., var last] && last.Version > after)
                expiredKey = last.Key;
            answer = await _feed.AskAsync(range, after, expiredKey, UpTo, stopping);
        }
    }

    private List<IGrouping<ReadOnlyMemory<byte>, RangeChange>> ByKey(IEnumerable<RangeChange> changes) =>
        [
            .. changes
                .Where(change => change.Version <= UpTo && writer.Row.HasBuilt(change.Key.Span))
                .GroupBy(
                    change => RoutingKey.ToUserKey(_feed.Map.Keyspace.Partitioning, change.Key),
                    KeyComparer.Instance
                )
                .Where(versions => versions.Key.Span.EndsWith(index.Definition.Suffix)),
        ];

    private async Task ReplaceAsync(List<ChangedKey> changed)
    {
        for (var next = 0; next < changed.Count; )
        {
            foreach (var before in await ReadSomeAsync(changed.Skip(next).Select(each => each.Key), done))
                await ReplaceAsync(before, changed[next++].After);
        }
    }

    private async ValueTask ReplaceAsync(ScanItem? before, ScanItem? after)
    {
        HasChanges = true;
        if (writer.IsFull)
            await writer.CommitAsync(
                writer.Row with
                {
                    Done = done,
                    Doing = IndexFaults.NoDoing ? default : UpTo,
                },
                stopping
            );
        if ((before ?? after) is not { } row)
            return;
        var set = writer.Row.EntriesAt(_feed.Map.RoutingKeyOf(row.Key).Span);
        if (IndexFaults.StepIgnoresWidening && writer.Row.StrictFrom is not null)
            set = EntrySet.Wide;
        writer.Replace(index.Layout.EntriesOf(before, set), index.Layout.EntriesOf(after, set));
    }

    private ValueTask<ScanItem?[]> ReadSomeAsync(IEnumerable<ReadOnlyMemory<byte>> keys, Timestamp at) =>
        context.Lookups.ReadSomeAsync(
            index.Keyspace,
            keys,
            at,
            ReadConsistency.Linearizable,
            IndexContext.CallTimeout,
            stopping
        );

    private readonly record struct ChangedKey(ReadOnlyMemory<byte> Key, ScanItem? After);
}
