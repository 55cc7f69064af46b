using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Queries;

/// <summary>
/// The <see cref="IndexStep"/> beside nodes of 0.7.0, whose ranges compute no differences. It reads their changes, and
/// looks up the values that those have replaced.
/// </summary>
internal sealed class FeedStep(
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
    private readonly EntryDifference _difference = new(index.Layout);
    private Timestamp _upTo;
    private bool _hasChanges;

    /// <summary>Goes as far towards a timestamp as one answer of each range reaches.</summary>
    public async Task<StepResult> RunAsync(Timestamp wanted)
    {
        var doing = writer.Row.Doing;
        var (answers, reach) = await AskAllAsync(doing.IsZero ? wanted : doing);
        _upTo = doing.IsZero ? Timestamp.Later(done, reach) : doing;
        if (_upTo == done)
            return new(done, HasChanges: false);

        await ApplyWholeAsync(answers.Where(answer => answer.Resolved >= _upTo).SelectMany(answer => answer.Changes));
        foreach (var (range, answer) in _feed.Ranges.Zip(answers).Where(each => each.Second.Resolved < _upTo))
            await ApplyInPartsAsync(range, answer);
        var page = _difference.Entries.TakePage();
        if (page is not [] || !writer.Row.Doing.IsZero)
            await writer.CommitAsync(writer.Row with { Done = _upTo, Doing = Timestamp.Zero }, page, stopping);
        return new(_upTo, _hasChanges);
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
                var rows = await ReadSomeAsync(keys.Skip(next), _upTo);
                await ReplaceAsync([.. keys.Skip(next).Zip(rows, (key, row) => new ChangedKey(key, row))]);
                next += rows.Length;
            }

            if (answer.Resolved >= _upTo)
                return;
            if (answer.Resolved > after)
                (after, expiredKey) = (answer.Resolved, default);
            if (answer.Changes is [.., var last] && last.Version > after)
                expiredKey = last.Key;
            answer = await _feed.AskAsync(range, after, expiredKey, _upTo, stopping);
        }
    }

    private List<IGrouping<ReadOnlyMemory<byte>, RangeChange>> ByKey(IEnumerable<RangeChange> changes) =>
        [
            .. changes
                .Where(change => change.Version <= _upTo && writer.Row.HasBuilt(change.Key.Span))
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
        _hasChanges = true;
        if (writer.FillsTransaction(_difference.Entries) && _difference.Entries.TakePage() is [_, ..] page)
            await writer.CommitAsync(writer.Row with { Done = done, Doing = _upTo }, page, stopping);
        Add(before, isPut: false);
        Add(after, isPut: true);
    }

    private void Add(ScanItem? item, bool isPut)
    {
        if (item is not { } row)
            return;
        var set = writer.Row.EntriesAt(_feed.Map.RoutingKeyOf(row.Key).Span);
        _difference.Add(row.Key.Span, row.ContentType, row.Value.Span, set, isPut);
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
