using System.Text.Json.Serialization;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Keyspaces;

/// <summary>What a keyspace knows of a unique rule. Only the programs that declare it know its fields.</summary>
/// <param name="Name">The name that a put gives to say that it obeys the rule.</param>
/// <param name="Prefix">It binds the keys that begin so.</param>
/// <param name="Suffix">They must also end so.</param>
[GenerateSerializer, Immutable, Alias("graindb.unique-registration")]
public sealed record UniqueRegistration(
    [property: Id(0)] string Name,
    [property: Id(1)] byte[] Prefix,
    [property: Id(2)] byte[] Suffix
)
{
    /// <summary>Whether leaders refuse a put of its keys that does not name it, unless it is suspended.</summary>
    [Id(3)]
    public bool IsEnforced { get; init; }

    /// <summary>Whether it had reservations before it was registered, as a rule of 0.7.0 has.</summary>
    [Id(4)]
    public bool IsInherited { get; init; }

    /// <summary>Whether an operator lets anybody write its keys.</summary>
    [Id(5)]
    public bool IsSuspended { get; init; }

    /// <summary>A verification counts only if it began in this version of the catalog, or in a later one.</summary>
    [Id(6)]
    public Timestamp ChangedAt { get; init; }

    /// <summary>Snapshots from this one on have a reservation of each value; zero while it is not verified.</summary>
    [Id(7)]
    public Timestamp VerifiedAt { get; init; }

    /// <summary>Whether keys may get new values.</summary>
    [JsonIgnore]
    public bool IsVerified => !VerifiedAt.IsZero;

    /// <summary>Whether it binds a key of the user.</summary>
    public bool Covers(ReadOnlySpan<byte> key) => key.StartsWith(Prefix) && key[Prefix.Length..].EndsWith(Suffix);
}

/// <summary>A keyspace's answer about one unique rule.</summary>
/// <param name="Rule">Null if it is not registered.</param>
/// <param name="AwaitsUpgrade">Whether no rule can be registered, because a node of 0.7.0 is left.</param>
internal sealed record UniqueRuleStatus(UniqueRegistration? Rule, bool AwaitsUpgrade = false)
{
    /// <summary>Of a verification that has begun: what its end must name. Otherwise zero.</summary>
    public Timestamp Ticket { get; init; }
}

/// <summary>
/// The registrations of unique rules (docs/protocols/transactions.md). Each change can be repeated, and is refused
/// after its <c>notAfter</c> unless that is zero. Failures are <see cref="Errors.GrainDbException"/>.
/// </summary>
internal interface IUniqueRules
{
    /// <summary>The registered rules, by name.</summary>
    Task<IReadOnlyList<UniqueRegistration>> ListAsync(string keyspace, CancellationToken cancellationToken);

    /// <summary>Answers also while the catalog does not, if the rule is verified or awaits the upgrade.</summary>
    Task<UniqueRuleStatus> GetAsync(string keyspace, string name, CancellationToken cancellationToken);

    /// <summary>
    /// Registers a rule and begins a verification. If the rule is enforced, a scan after this call sees every put that
    /// was admitted without its name. Only a request to enforce the rule ends its suspension.
    /// </summary>
    Task<UniqueRuleStatus> RegisterAsync(
        string keyspace,
        UniqueRegistration rule,
        Timestamp notAfter,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Ends a verification. It fails if the rule was suspended or dropped, or lost keys, meanwhile.</summary>
    Task<UniqueRuleStatus> CompleteAsync(
        string keyspace,
        string name,
        Timestamp ticket,
        CancellationToken cancellationToken
    );

    /// <summary>Lets anybody write the rule's keys, until the next verification.</summary>
    Task<UniqueRuleStatus> SuspendAsync(
        string keyspace,
        string name,
        Timestamp notAfter,
        CancellationToken cancellationToken
    );

    /// <summary>Removes a registration, if there is one. The reservations stay.</summary>
    Task DropAsync(string keyspace, string name, Timestamp notAfter, CancellationToken cancellationToken);
}
