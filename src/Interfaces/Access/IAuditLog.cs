namespace GrainDb.Interfaces.Access;

/// <summary>The administrative acts of the last year.</summary>
internal interface IAuditLog
{
    /// <summary>
    /// Records that an act begins. Never fails: an operator must be able to repair a cluster that cannot store the
    /// entry.
    /// </summary>
    Task<AuditEntry> BeginAsync(string action, string target, ApiKey? by, string? address);

    /// <summary>Records how the act ended. Never fails.</summary>
    Task EndAsync(AuditEntry entry, int status, string? detail);

    /// <summary>Lists entries, newest first, from the one before the id <paramref name="before"/>.</summary>
    /// <exception cref="Errors.GrainDbException">The log cannot be read now.</exception>
    Task<IReadOnlyList<AuditEntry>> ListAsync(
        string? before,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}

/// <summary>One administrative act.</summary>
/// <param name="Id"><see cref="IdLength"/> hex digits, which sort by time.</param>
/// <param name="At">When it began.</param>
/// <param name="Node">The node that got the request.</param>
/// <param name="KeyId">The API key of the request; null if the node acted itself.</param>
/// <param name="KeyName">That key's name.</param>
/// <param name="Address">The IP address of the connection.</param>
/// <param name="Action">The id of the operation in the OpenAPI document.</param>
/// <param name="Target">The path of the request.</param>
/// <param name="Status">The HTTP status of the answer; null while the act runs, and if its node died meanwhile.</param>
/// <param name="Detail">What the target does not tell.</param>
internal sealed record AuditEntry(
    string Id,
    DateTimeOffset At,
    string Node,
    string? KeyId,
    string? KeyName,
    string? Address,
    string Action,
    string Target,
    int? Status,
    string? Detail
)
{
    public const int IdLength = 24;
}
