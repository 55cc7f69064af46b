namespace GrainDb.Tracker;

public sealed record Issue(long Id, string Title, Status Status, Priority Priority, DateTimeOffset Created)
{
    public string? Assignee { get; init; }
    public DateOnly? Due { get; init; }
}
