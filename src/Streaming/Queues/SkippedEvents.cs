using GrainDb.Providers.Batches;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Subscribers;

namespace GrainDb.Providers.Queues;

/// <summary>
/// Two rows for each skipped event: one that describes it, and a copy of its value. So a list reads no values, and a
/// value at the limit still fits.
/// </summary>
internal sealed class SkippedEvents(StreamRows rows) : ISkippedEvents
{
    private const int MaxReasonLength = 1000;

    private readonly RowTable _table = rows.Table;
    private readonly StreamKeys _keys = rows.Keys;

    /// <returns>The id of the entry.</returns>
    public async Task<string> AddAsync(
        LoadedRow row,
        Subscriber subscriber,
        string reason,
        TimeSpan? timeToLive,
        CancellationToken cancellationToken
    )
    {
        var (id, stream) = (
            StreamKeys.SkipId(row.Key, row.Token.SequenceNumber, subscriber.Id),
            rows.StreamOf(row.Stored)
        );
        var description = new Stored(
            RowKey.Escape(stream.Namespace.Span),
            RowKey.Escape(stream.Key.Span),
            RowKey.Escape(subscriber.Grain.Type.AsSpan()),
            RowKey.Escape(subscriber.Grain.Key.AsSpan()),
            subscriber.Id,
            reason.Length > MaxReasonLength ? $"{reason[..MaxReasonLength]}…" : reason
        );
        await _table.CommitAsync(
            [
                _table.Put(_keys.SkipOf(id), RowJson.Write(description)) with
                {
                    TimeToLive = timeToLive,
                },
                _table.Put(_keys.SkippedValueOf(id), row.Value) with
                {
                    TimeToLive = timeToLive,
                },
            ],
            cancellationToken
        );
        return id;
    }

    public IAsyncEnumerable<SkippedEvent> ListAsync(CancellationToken cancellationToken = default) =>
        _table
            .ScanAsync(_keys.Skipped, RowKey.EndOf(_keys.Skipped), cancellationToken)
            .SelectMany(page => page.Rows)
            .Select(Describe);

    public async Task<IReadOnlyList<object?>?> ReadAsync(string id, CancellationToken cancellationToken = default) =>
        await ValueAsync(id, cancellationToken) is { } value ? rows.Decode(value).Events : null;

    public async Task<bool> RepeatAsync(string id, CancellationToken cancellationToken = default) =>
        await ValueAsync(id, cancellationToken) is { } value
        && await _table.CommitAsync(
            [_table.Put(_keys.NewRepetition(rows.StreamOf(value), id), value.Value)],
            cancellationToken
        )
            is not null;

    public async Task<bool> DeleteAsync(string id, CancellationToken cancellationToken = default)
    {
        if (await ValueAsync(id, cancellationToken) is null)
            return false;
        await _table.DeleteAsync([_keys.SkipOf(id), _keys.SkippedValueOf(id)], cancellationToken);
        return true;
    }

    private ValueTask<Row?> ValueAsync(string id, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return _table.GetAsync(_keys.SkippedValueOf(id), cancellationToken);
    }

    private SkippedEvent Describe(Row row)
    {
        var stored = row.Read<Stored>();
        return new()
        {
            Id = row.Key[_keys.Skipped.Length..],
            Stream = StreamId.Create(RowKey.Unescape(stored.StreamNamespace), RowKey.Unescape(stored.StreamKey)),
            Subscriber = new(
                new GrainType(RowKey.Unescape(stored.GrainType)),
                new IdSpan(RowKey.Unescape(stored.GrainKey))
            ),
            SubscriptionId = stored.Subscription,
            Time = RowVersion.ToTime(row.Version),
            Reason = stored.Reason,
        };
    }

    private sealed record Stored(
        string StreamNamespace,
        string StreamKey,
        string GrainType,
        string GrainKey,
        Guid Subscription,
        string Reason
    );
}
