using System.Buffers.Text;
using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Api.Keyspaces;

/// <summary>The keys that a unique rule binds. Its fields stay in the programs that declare it.</summary>
internal sealed record UniqueRuleBody
{
    [Description("It binds the keys that begin with this string.")]
    public string? Prefix { get; init; }

    [Description("The prefix as base64url.")]
    public string? Prefix64 { get; init; }

    [Description("Only keys that end with this string.")]
    public string? Suffix { get; init; }

    [Description(
        "true by default: nodes refuse puts that do not name the rule, and a suspension ends. "
            + "false changes neither for a rule that is registered."
    )]
    public bool? Enforced { get; init; }

    [Description("Whether the rule had reservations before. Only its first registration counts.")]
    public bool? Inherited { get; init; }
}

/// <summary>The end of a verification.</summary>
internal sealed record UniqueTicketBody
{
    [Description("From the response with which the verification began."), Required]
    public string? Ticket { get; init; }
}

/// <summary>A unique rule with its state.</summary>
[OmitsNulls]
internal sealed record UniqueRuleView(
    string Name,
    [property:
        Description("awaitsUpgrade: no rule can be registered, because a node of 0.7.0 is left."),
        ClosedSet("awaitsUpgrade unregistered unverified verified suspended")
    ]
        string State
)
{
    [Description("The prefix, if it is UTF-8 and within the scopes of the API key.")]
    public string? Prefix { get; init; }

    [Description("The prefix as base64url, if it is not UTF-8.")]
    public string? Prefix64 { get; init; }

    public string? Suffix { get; init; }

    [Description("Whether nodes refuse puts that do not name the rule, unless it is suspended.")]
    public bool? Enforced { get; init; }

    [Description("Whether the rule had reservations before it was registered.")]
    public bool? Inherited { get; init; }

    [Description("Snapshots from this timestamp on have a reservation of each value.")]
    public string? VerifiedAt { get; init; }

    [Description("Of a verification that has begun: what its end must name.")]
    public string? Ticket { get; init; }

    public static UniqueRuleView Of(string name, UniqueRuleStatus status, bool showsKeys = true)
    {
        if (status.Rule is not { } rule)
            return new(name, status.AwaitsUpgrade ? "awaitsUpgrade" : "unregistered");
        var state = rule switch
        {
            { IsSuspended: true } => "suspended",
            { IsVerified: true } => "verified",
            _ => "unverified",
        };
        var isText = Utf8.IsValid(rule.Prefix);
        return new(name, state)
        {
            Prefix = showsKeys && isText ? Encoding.UTF8.GetString(rule.Prefix) : null,
            Prefix64 = showsKeys && !isText ? Base64Url.EncodeToString(rule.Prefix) : null,
            Suffix = showsKeys && rule.Suffix is not [] ? Encoding.UTF8.GetString(rule.Suffix) : null,
            Enforced = rule.IsEnforced,
            Inherited = rule.IsInherited,
            VerifiedAt = rule.IsVerified ? rule.VerifiedAt.ToString() : null,
            Ticket = status.Ticket.IsZero ? null : status.Ticket.ToString(),
        };
    }
}

/// <summary>The registered unique rules of a keyspace, by name.</summary>
internal sealed record UniqueRuleList(IReadOnlyList<UniqueRuleView> Rules);

/// <summary>Reads and writes the bodies of unique rules, as strictly as <see cref="JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(UniqueRuleBody))]
[JsonSerializable(typeof(UniqueTicketBody))]
[JsonSerializable(typeof(UniqueRuleList))]
internal sealed partial class UniqueRuleJson : JsonSerializerContext;
