namespace GrainDb.Tracker;

/// <summary>Figures of the open issues.</summary>
public sealed record Statistics(IReadOnlyDictionary<string, long> ByAssignee, long Overdue)
{
    internal static async Task<Statistics> GetAsync(Store store, CancellationToken aborted)
    {
        var today = DateOnly.FromDateTime(DateTime.Today);
        var open = store.Issues.Query(Keys.Issues).Where(i => i.Status == Status.Open);
        return new(
            await open.CountByAsync(i => i.Assignee ?? "(nobody)", aborted),
            await open.Where(i => i.Due < today).CountAsync(aborted)
        );
    }
}
