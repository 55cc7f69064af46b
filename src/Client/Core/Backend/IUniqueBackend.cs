namespace GrainDb.Client.Core.Backend;

/// <summary>The registrations of unique rules. Definitions and answers have the JSON of the HTTP API.</summary>
internal interface IUniqueBackend
{
    Task<RuleStatus> GetAsync(string keyspace, string name, CancellationToken cancellationToken);

    /// <summary>Registers a rule unless it is registered, and begins a verification.</summary>
    Task<RuleStatus> RegisterAsync(
        string keyspace,
        string name,
        byte[] definition,
        CancellationToken cancellationToken
    );

    /// <summary>Ends the verification that began with a ticket.</summary>
    Task<RuleStatus> CompleteAsync(string keyspace, string name, string ticket, CancellationToken cancellationToken);
}

/// <summary>What the database says of a unique rule.</summary>
/// <param name="State">One of the constants here.</param>
/// <param name="Prefix">Null if it is not registered, is no UTF-8, or lies outside the API key's scopes.</param>
/// <param name="Suffix">The end of its keys; null for none.</param>
/// <param name="Inherited">Whether it had reservations before it was registered.</param>
/// <param name="VerifiedAt">Snapshots from this one on have all its reservations; null unless it is verified.</param>
/// <param name="Ticket">Of a verification that has begun; otherwise null.</param>
internal sealed record RuleStatus(
    string State,
    string? Prefix = null,
    string? Suffix = null,
    bool Inherited = false,
    string? VerifiedAt = null,
    string? Ticket = null
)
{
    /// <summary>A node of 0.7.0 is left, so the rule binds only those who declare it, as in that release.</summary>
    public const string AwaitsUpgrade = "awaitsUpgrade";
    public const string Unregistered = "unregistered";
    public const string Unverified = "unverified";
    public const string Verified = "verified";
    public const string Suspended = "suspended";

    public bool IsRegistered => State is not (AwaitsUpgrade or Unregistered);
}
