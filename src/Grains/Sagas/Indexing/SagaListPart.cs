using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Grains.Sagas.Indexing;

/// <summary>
/// One scan of a <see cref="NewestSagasPage"/>: a group of a bucket from its newest saga on, or the bucket's entries in
/// the order of their ids. Each read takes twice as many rows as the one before.
/// </summary>
/// <param name="reader">The keyspace.</param>
/// <param name="query">The first read.</param>
/// <param name="group">The group; null for entries.</param>
/// <param name="before">The position before which the page begins.</param>
internal sealed class SagaListPart(SagaListReader reader, ScanQuery query, SagaGroup? group, string before)
{
    public const int MaxRowsPerRead = 1_000;

    /// <summary>Each active saga needs a read of its entry, and these run at once.</summary>
    private const int MaxActivePerRead = 64;

    private ScanQuery _next = query;

    /// <summary>
    /// The sagas that this part has not returned yet come before this <see cref="SagaKeys.Position"/>. It is empty when
    /// there are none.
    /// </summary>
    public string Reached { get; private set; } = before;

    /// <summary>Whether the part must be read to its end before its newest saga is known.</summary>
    public bool IsById => group is null;

    public async Task<SagaIndexRow[]> ReadAsync()
    {
        var limit = Math.Min(_next.Limit, group == SagaGroup.Active ? MaxActivePerRead : MaxRowsPerRead);
        var page = await reader.ScanAsync(_next with { Limit = limit });
        _next = _next with { Limit = 2 * limit, ResumeKey = page.ResumeKey };
        var entries = await Task.WhenAll(page.Items.Select(EntryOfAsync));
        if (page.ResumeKey is null)
            Reached = "";
        else if (group is not null && entries is [.., var last])
            Reached = SagaKeys.Position(last.StartedAt, last.Id);
        return entries;
    }

    private Task<SagaIndexRow> EntryOfAsync(ScanItem row) =>
        group == SagaGroup.Active
            ? reader.ReadLiveAsync(SagaKeys.TimeAndIdOf(row.Key.Span).Id, _next.AsOf)
            : Task.FromResult(SagaIndexRow.Decode(row.Value.Span));
}
