using GrainDb.Providers.Batches;

namespace GrainDb.Providers.Queues;

/// <summary>
/// The rows that a grain with several subscriptions of one stream has taken, or that are listed as skipped for it.
/// Some grains subscribe anew at each activation, and each of their old subscriptions would list every event again.
/// </summary>
/// <remarks>What it forgets is only listed once more. Requires its queue's scheduler.</remarks>
internal sealed class GrainReceipts(IEnumerable<string[]> stored)
{
    private const int MaxSpans = 64;

    /// <summary>Runs of adjacent rows, by their last change. Those of an earlier holder have no positions.</summary>
    private readonly List<RowSpan> _spans =
    [
        .. stored
            .Where(span => span is [not null, not null])
            .Select(span => new RowSpan(span[0], span[1], Start: null, End: null)),
    ];
    private Task _listing = Task.CompletedTask;

    /// <summary>
    /// All its subscriptions have the same filter. A row that it leaves out may then count as taken, and ends no span.
    /// </summary>
    public bool HasOneFilter { get; set; }

    public List<string[]> ToStored() => _spans.ConvertAll<string[]>(span => [span.First, span.Last]);

    public void Add(LoadedRow row)
    {
        if (Has(row))
            return;
        var name = row.Mark.Name!;
        var joined = new RowSpan(name, name, row.Position, row.Position + 1);
        foreach (var span in _spans.FindAll(span => span.End == row.Position || span.Start == row.Position + 1))
        {
            joined =
                span.End == row.Position
                    ? new(span.First, joined.Last, span.Start, joined.End)
                    : new(joined.First, span.Last, joined.Start, span.End);
            _spans.Remove(span);
        }

        _spans.Add(joined);
        if (_spans.Count > MaxSpans)
            _spans.RemoveAt(0);
    }

    /// <summary>
    /// Lists a row unless the grain has it. The old subscriptions give up together, so they take turns.
    /// </summary>
    /// <returns>Whether it has listed the row.</returns>
    public async Task<bool> ListOnceAsync(LoadedRow row, Func<Task> list)
    {
        while (!_listing.IsCompleted)
            await _listing.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
            );
        if (Has(row))
            return false;
        await (_listing = ListAsync());
        return true;

        async Task ListAsync()
        {
            await list();
            Add(row);
        }
    }

    private bool Has(LoadedRow row)
    {
        var name = row.Mark.Name;
        return _spans.Exists(span =>
            string.CompareOrdinal(span.First, name) <= 0 && string.CompareOrdinal(name, span.Last) <= 0
        );
    }

    private readonly record struct RowSpan(string First, string Last, long? Start, long? End);
}
