using GrainDb.Client;

namespace GrainDb.Tracker;

/// <summary>The tracker's one keyspace, seen as each of its types. It has no state, so all requests share it.</summary>
internal sealed class Store(GrainDbClient db)
{
    private const string Name = "tracker";

    public Keyspace<User> Users { get; } =
        db.Keyspace<User>(Name).WithUnique("email", Keys.Users, [user => user.Email.ToLowerInvariant()]);
    public Keyspace<Issue> Issues { get; } = db.Keyspace<Issue>(Name);
    public Keyspace<Comment> Comments { get; } = db.Keyspace<Comment>(Name);
    public Keyspace<long> Counters { get; } = db.Keyspace<long>(Name);

    /// <summary>Creates what is missing. Every server calls it at each start.</summary>
    public async Task PrepareAsync()
    {
        await db.CreateKeyspaceAsync(Name);
        await Issues.CreateIndexAsync("by-priority", Keys.Issues, [i => i.Status, i => i.Priority, i => i.Created]);
        await Issues.CreateIndexAsync(
            "by-assignee",
            Keys.Issues,
            [i => i.Assignee, i => i.Status, i => i.Priority, i => i.Created]
        );
    }
}
