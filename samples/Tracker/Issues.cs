using System.ComponentModel.DataAnnotations;
using GrainDb.Client;
using GrainDb.Updates;

namespace GrainDb.Tracker;

public sealed record IssueForm(
    [Required, MaxLength(200)] string Title,
    [EnumDataType(typeof(Priority))] Priority Priority = Priority.Normal,
    [MaxLength(100)] string? Assignee = null,
    DateOnly? Due = null
);

public sealed record IssueList(long? Total, IReadOnlyList<Issue> Issues, string AsOf, string? Cursor);

internal static class Issues
{
    public static async Task<IResult> CreateAsync(Store store, IssueForm form)
    {
        var id = await store.Counters.IncrementAsync(Keys.LastIssueId);
        var issue = new Issue(id, form.Title, Status.Open, form.Priority, DateTimeOffset.UtcNow)
        {
            Assignee = form.Assignee,
            Due = form.Due,
        };
        await store.Issues.PutAsync(Keys.Issue(id), issue);
        return Results.Created($"/issues/{id}", issue);
    }

    public static async Task<IResult> GetAsync(Store store, long id) =>
        await store.Issues.GetAsync(Keys.Issue(id)) is { } found ? Results.Ok(found.Value) : Results.NotFound();

    public static async Task<IResult> CloseAsync(Store store, long id)
    {
        var closed = await store.Issues.UpdateOrSkipAsync(Keys.Issue(id), found =>
            found?.Value.Status == Status.Open ? found.Value with { Status = Status.Closed } : Update.Skip
        );
        return closed is null ? Results.NotFound() : Results.Ok(closed.Value);
    }

    public static async Task<IssueList> ListAsync(
        Store store,
        Status status = Status.Open,
        string? assignee = null,
        [Range(1, 100)] int limit = 20,
        string? cursor = null,
        CancellationToken aborted = default
    )
    {
        var query = Sorted(store, status, assignee);
        var page = await query.WithoutSnapshot().PageAsync(limit, cursor, aborted);
        long? total = string.IsNullOrEmpty(cursor) ? await query.CountAsync(aborted) : null;
        return new(total, [.. page.Items.Select(item => item.Value)], page.ReadTimestamp, page.Cursor);
    }

    public static async Task<IssueList> PageAsync(
        Store store,
        [Range(1, 10_000)] int number,
        Status status = Status.Open,
        string? assignee = null,
        [Range(1, 100)] int limit = 20,
        CancellationToken aborted = default
    )
    {
        var query = Sorted(store, status, assignee);
        var page = await query.PageAtAsync(offset: (number - 1) * limit, limit, aborted);
        long? total = number == 1 ? await query.CountAsync(aborted) : null;
        return new(total, [.. page.Items.Select(item => item.Value)], page.ReadTimestamp, Cursor: null);
    }

    private static Query<Issue> Sorted(Store store, Status status, string? assignee)
    {
        var query = store.Issues.Query(Keys.Issues).Where(i => i.Status == status);
        if (!string.IsNullOrEmpty(assignee))
            query = query.Where(i => i.Assignee == assignee);
        return query.OrderByDescending(i => i.Priority).ThenBy(i => i.Created);
    }
}
