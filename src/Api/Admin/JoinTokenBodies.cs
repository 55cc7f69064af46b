using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;

namespace GrainDb.Api.Admin;

internal sealed record JoinTokenBody
{
    [Description("Required. For people and the audit log: 1 to 100 characters.")]
    [Required]
    public string? Name { get; init; }

    [Description("A duration like 2h, or an RFC 3339 time, within the next 365 days. 24h by default.")]
    public string? Expires { get; init; }
}

internal sealed record JoinTokenView(string Id, string Name, string CreatedAt, string ExpiresAt)
{
    [
        Description("The secret. Only the response that creates the token has it."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
    public string? Token { get; init; }

    public static JoinTokenView Of(JoinTokenInfo token) =>
        new(token.Id, token.Name, Rfc3339.Format(token.CreatedAt), Rfc3339.Format(token.ExpiresAt));
}

internal sealed record JoinTokenList(IReadOnlyList<JoinTokenView> Tokens);

/// <summary>Reads request bodies of join tokens, as strictly as <see cref="JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(JoinTokenBody))]
internal sealed partial class JoinTokenJson : JsonSerializerContext;
