using System.Globalization;
using GrainDb.Client;
using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Journals;

/// <summary>The rows of one grain's log (docs/formats/orleans.md).</summary>
/// <remarks>
/// Every write has the version of <c>head</c> as its condition, and that row is never deleted. So a write that comes
/// late or twice changes nothing, and each method can be called again after any failure. Only the events that
/// <c>head</c> counts belong to the log: a crash in a clearing or a migration leaves others.
/// </remarks>
internal sealed class Journal(RowTable table, GrainId grain)
{
    private readonly string _prefix = $"{table.Root}{RowKey.Of(grain)}/";

    public GrainId Grain => grain;

    private string EventPrefix => $"{_prefix}e/";

    private string HeadKey => $"{_prefix}head";

    private string SnapshotKey => $"{_prefix}snapshot";

    /// <returns>Null if somebody else has changed the log. Then no attempt of this append can commit.</returns>
    public async Task<Head?> AppendAsync(Head head, Append append)
    {
        var end = new Position(checked(head.End.Count + append.Events.Count), append.Id);
        if (await WriteAsync(append, head.End.Count, PutHead(end.Count, head.Version)) is { } version)
            return new(end, version);

        // The conflict may be with an earlier attempt. That one gave its events and the head one version.
        var first = await GetAsync(KeyOf(head.End.Count + 1));
        return AppendOf(first) == append.Id ? new(end, first!.Version) : null;
    }

    /// <summary>Hands over the events after a position in their order, as they are at one timestamp.</summary>
    /// <returns>Null if the log does not have that position. Then it has handed over nothing.</returns>
    public async Task<Head?> ReadAsync(Position after, Action<Row> take)
    {
        // The head sorts between the events and the snapshot, so a short read is one request.
        await using var pages = ScanAsync(KeyOf(after.Count), SnapshotKey).GetAsyncEnumerator();
        await pages.MoveNextAsync();
        var head = pages.Current.Rows.LastOrDefault(row => row.Key == HeadKey)
            ?? await table.GetAsync(HeadKey, pages.Current.Snapshot, CancellationToken.None);
        var count = CountOf(head);
        if (count < after.Count)
            return null;
        if (count == 0)
            return await EmptyAsync(head, hasEvents: pages.Current.Rows.Any(row => row.Key != HeadKey));

        var number = Math.Max(1, after.Count);
        do
        {
            foreach (var row in pages.Current.Rows)
            {
                if (row.Key != KeyOf(number))
                    throw Missing(KeyOf(number));
                if (number > after.Count)
                    take(row);
                else if (AppendOf(row) != after.AppendId)
                    return null;
                if (number++ == count)
                    return new(new(count, AppendOf(row)!), head!.Version);
            }
        } while (await pages.MoveNextAsync());
        throw Missing(KeyOf(number));
    }

    /// <summary>The events after the first <paramref name="from"/>, up to the number <paramref name="to"/>.</summary>
    /// <returns>Null if the log no longer has the events of that head.</returns>
    public async Task<List<Row>?> ListAsync(Head known, int from, int to)
    {
        var rows = await table.ListAsync(KeyOf(from + 1), KeyOf(to + 1L), CancellationToken.None);
        var head = await GetAsync(HeadKey);
        var (count, append) = known.End;
        if (
            head?.Version != known.Version
            && (CountOf(head) < count || AppendOf(await GetAsync(KeyOf(count))) != append)
        )
            return null;

        for (var index = 0; index < to - from; index++)
        {
            if (rows.ElementAtOrDefault(index)?.Key != KeyOf(from + 1 + index))
                throw Missing(KeyOf(from + 1 + index));
        }

        return rows;
    }

    /// <returns>Null if somebody else has appended.</returns>
    public async Task<Head?> ClearAsync(Head known)
    {
        var version = await CommitAsync([PutHead(0, known.Version), table.Delete(SnapshotKey)]);
        if (version is null && await GetAsync(HeadKey) is { } head && CountOf(head) == 0)
            version = head.Version;
        if (version is null)
            return null;
        try
        {
            await DeleteEventsAsync(version);
        }
        catch (GrainDbStorageException exception) when (exception.Outcome == Outcome.NotApplied)
        {
            // The caller must not take the log for untouched.
            throw new GrainDbStorageException(
                exception.Code,
                Outcome.Unknown,
                $"It is cleared, but rows remain: {exception.Message}"
            );
        }

        return new(Position.Start, version);
    }

    /// <summary>Copies an old log unless this one has begun. The head comes last: no half copy counts.</summary>
    public async Task MigrateAsync(Func<Task<IEnumerable<Blob>>> readOld)
    {
        if (await GetAsync(HeadKey) is not null)
            return;

        var count = 0;
        foreach (var append in Append.Pack((await readOld()).Select(each => new[] { each })))
        {
            if (await WriteAsync(append, count, table.Check(HeadKey, RowVersion.Absent)) is null)
                return;
            count += append.Events.Count;
        }

        if (count > 0)
            await CommitAsync([PutHead(count, RowVersion.Absent)]);
    }

    public ValueTask<Row?> ReadSnapshotAsync() => GetAsync(SnapshotKey);

    /// <summary>Writes nothing if the log has changed, so no state returns after a clearing.</summary>
    public Task WriteSnapshotAsync(Head head, Blob value) =>
        CommitAsync([table.Check(HeadKey, head.Version), table.Put(SnapshotKey, value)]);

    private static int CountOf(Row? head) => head?.Read<int>() ?? 0;

    private static string? AppendOf(Row? row) => row?.Value.Parameter(Append.Parameter);

    private static InvalidDataException Missing(string key) => new($"The row '{key}' is missing.");

    /// <summary>Completes a clearing. Events without any head may be all that is left of a log, so they stay.</summary>
    private async Task<Head> EmptyAsync(Row? head, bool hasEvents)
    {
        if (head is null)
            return hasEvents ? throw Missing(HeadKey) : Head.Absent;
        if (hasEvents)
            await DeleteEventsAsync(head.Version);
        return new(Position.Start, head.Version);
    }

    private async Task DeleteEventsAsync(string emptyHead)
    {
        var rows = ScanAsync(EventPrefix, RowKey.EndOf(EventPrefix)).SelectMany(page => page.Rows);
        await foreach (var deletions in rows.Select(row => table.Delete(row.Key)).Chunk(RowTable.BatchRows))
        {
            if (await CommitAsync([table.Check(HeadKey, emptyHead), .. deletions]) is null)
                return;
        }
    }

    private async Task<string?> WriteAsync(Append append, int after, RowWrite head)
    {
        var events = append.Events.Select(
            (value, index) => table.Put(KeyOf(after + 1 + index), value.With(Append.Parameter, append.Id))
        );
        try
        {
            return await CommitAsync([head, .. events]);
        }
        catch (GrainDbStorageException exception)
        {
            throw exception.About(append.ToString());
        }
    }

    private string KeyOf(long number) => string.Create(CultureInfo.InvariantCulture, $"{EventPrefix}{number:D10}");

    private RowWrite PutHead(int count, string expected) => table.Put(HeadKey, RowJson.Write(count), expected);

    private ValueTask<Row?> GetAsync(string key) => table.GetAsync(key, CancellationToken.None);

    private IAsyncEnumerable<RowPage> ScanAsync(string start, string end) =>
        table.ScanAsync(start, end, CancellationToken.None);

    private Task<string?> CommitAsync(RowWrite[] writes) => table.CommitAsync(writes, CancellationToken.None);
}
