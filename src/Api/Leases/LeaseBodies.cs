using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace GrainDb.Api.Leases;

/// <summary>The body of <c>POST /v1/leases</c>.</summary>
internal sealed record LeaseBody
{
    [Description("How long the lease lives after each renewal: 2s to 1h.")]
    [Required]
    public string? Ttl { get; init; }

    [Description("With key or key64: the lease gets the home of this key, and survives all that the key survives.")]
    public string? Keyspace { get; init; }

    [Description("The key as a string. It need not exist, and is not written.")]
    public string? Key { get; init; }

    [Description("The key as base64url.")]
    public string? Key64 { get; init; }
}

/// <summary>A lease that was granted or renewed.</summary>
internal sealed record LeaseView(
    [property: Description("Keep it secret: every writer who has it can use and end the lease.")] string Id,
    [property: Description("How long the lease lives after each renewal.")] string Ttl
)
{
    [Description("Whether the key of the renewal has its version. Absent without a key, or if it could not be read.")]
    public bool? Held { get; init; }
}

/// <summary>A lease with its keys.</summary>
internal sealed record LeaseDetails(
    string Id,
    [property: Description("How long the lease lives after each renewal.")] string Ttl,
    [property: Description("When it is overdue without another renewal, RFC 3339. An outage postpones its end.")]
        string ExpiresAt,
    [property: Description("Its keys within the scopes of your API key.")] IReadOnlyList<LeaseKeyView> Keys
);

/// <summary>A living lease, without its id.</summary>
internal sealed record ListedLeaseView(
    [property: Description("Its name for operators. Reads of its keys show it too.")] string Digest,
    [property: Description("How long the lease lives after each renewal.")] string Ttl,
    [property: Description("When it is overdue without another renewal, RFC 3339. An outage postpones its end.")]
        string ExpiresAt,
    [property: Description("The time until expiresAt, like 8250ms; 0s if that has passed.")] string Remaining,
    IReadOnlyList<LeaseKeyView> Keys,
    [property: Description("Why the keys may be too few or too many; absent if they are exact.")] string? KeysUncertain
);

/// <summary>A page of living leases.</summary>
internal sealed record LeaseList(
    IReadOnlyList<ListedLeaseView> Leases,
    [property: Description("Send it as ?cursor= for the next page; absent on the last page.")] string? Cursor,
    [property: Description("Keyspaces of leases that did not respond. Their leases are missing.")]
        IReadOnlyList<string> Unavailable,
    [property: Description("Keyspaces that may still have keys whose lease a restore, failover or recovery has lost.")]
        IReadOnlyList<string> Sweeping
);

/// <summary>A key that belongs to a lease.</summary>
internal sealed record LeaseKeyView(
    string Keyspace,
    [property: Description("The key, if it is UTF-8.")] string? Key,
    [property: Description("The key as base64url, if it is not UTF-8.")] string? Key64
);

/// <summary>Reads and writes the bodies of leases, as strictly as <see cref="Requests.JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(LeaseBody))]
[JsonSerializable(typeof(LeaseView))]
[JsonSerializable(typeof(LeaseDetails))]
[JsonSerializable(typeof(LeaseList))]
internal sealed partial class LeaseJson : JsonSerializerContext;
