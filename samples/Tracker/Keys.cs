using GrainDb.Client;

namespace GrainDb.Tracker;

/// <summary>Each type has its own prefix, because a query takes every object under a prefix for one type.</summary>
internal static class Keys
{
    public const string Users = "users/";
    public const string Issues = "issues/";
    public const string LastIssueId = "counters/issues";

    public static Key User(string name) => Users + name;

    public static Key Issue(long id) => $"{Issues}{id:D10}";

    public static Key Comments(long issue) => $"comments/{issue:D10}/";

    public static Key NewComment(long issue) => $"{Comments(issue)}{Guid.CreateVersion7()}";
}
