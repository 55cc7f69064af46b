using System.Buffers.Text;
using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;

namespace GrainDb.Api.Admin;

internal sealed record ApiKeyBody
{
    [Description("Required. For people and the audit log: 1 to 100 characters.")]
    [Required]
    public string? Name { get; init; }

    [Description("Required: monitor, reader, writer, operator or admin. Each role includes those before it.")]
    [Required]
    [ClosedSet(typeof(Role))]
    public string? Role { get; init; }

    [Description("Limits a reader or writer to 1 to 64 keyspaces or prefixes. Without it the key can use all data.")]
    public List<ApiKeyScope?>? Keyspaces { get; init; }

    [Description("A duration like 90d, or an RFC 3339 time. Without it the key never expires.")]
    public string? Expires { get; init; }

    [Description("Most requests per second at each node. Without it there is no limit.")]
    public int? RequestsPerSecond { get; init; }
}

internal sealed record ApiKeyScope
{
    [Description("Required. The keyspace, which need not exist yet.")]
    [Required]
    public string? Name { get; init; }

    [
        Description("Only the keys that begin with this string; at most 256 bytes."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
    public string? Prefix { get; init; }

    [Description("The prefix as base64url."), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Prefix64 { get; init; }

    public static ApiKeyScope Of(KeyScope scope) =>
        scope.Prefix.Length == 0 ? new() { Name = scope.Keyspace }
        : Utf8.IsValid(scope.Prefix) ? new() { Name = scope.Keyspace, Prefix = Encoding.UTF8.GetString(scope.Prefix) }
        : new() { Name = scope.Keyspace, Prefix64 = Base64Url.EncodeToString(scope.Prefix) };
}

internal sealed record ApiKeyView(
    string Id,
    string Name,
    [property: ClosedSet(typeof(Role))] string Role,
    IReadOnlyList<ApiKeyScope>? Keyspaces,
    string CreatedAt,
    string? ExpiresAt,
    int? RequestsPerSecond
)
{
    [
        Description("The secret. Only the response that creates the key has it."),
        JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)
    ]
    public string? Key { get; init; }

    public static ApiKeyView Of(ApiKey key) =>
        new(
            key.Id,
            key.Name,
            Permission.NameOf(key.Role),
            key.Scopes?.Select(ApiKeyScope.Of).ToList(),
            Rfc3339.Format(key.CreatedAt),
            key.ExpiresAt is { } end ? Rfc3339.Format(end) : null,
            key.RequestsPerSecond
        );
}

internal sealed record ApiKeyList(IReadOnlyList<ApiKeyView> Keys);

/// <summary>Reads request bodies of API keys, as strictly as <see cref="JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(ApiKeyBody))]
internal sealed partial class ApiKeyJson : JsonSerializerContext;
