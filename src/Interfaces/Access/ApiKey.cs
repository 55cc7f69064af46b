namespace GrainDb.Interfaces.Access;

/// <summary>An API key as the database stores it: without its secret. It never changes.</summary>
/// <param name="Id">16 hex digits; not secret.</param>
/// <param name="Name">For people. Several keys can have the same name.</param>
/// <param name="Role">What it permits.</param>
/// <param name="Hash">SHA-256 of the secret.</param>
/// <param name="CursorKey">Encrypts its cursors. The holder of the secret must not learn it.</param>
/// <param name="CreatedAt">When it was created.</param>
internal sealed record ApiKey(
    string Id,
    string Name,
    Role Role,
    byte[] Hash,
    byte[] CursorKey,
    DateTimeOffset CreatedAt
)
{
    /// <summary>The data that it can use; null for all.</summary>
    public IReadOnlyList<KeyScope>? Scopes { get; init; }

    /// <summary>Null for never.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>Its limit at each node; null for none.</summary>
    public int? RequestsPerSecond { get; init; }

    public bool HasExpired(TimeProvider time) => ExpiresAt is { } end && end <= time.GetUtcNow();
}

/// <summary>The keys of a keyspace that begin with a prefix, which can be empty.</summary>
internal sealed record KeyScope(string Keyspace, byte[] Prefix);
