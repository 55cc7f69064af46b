using GrainDb.Api.Access;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;

namespace GrainDb.Api.Admin;

/// <summary>Converts the body of <c>POST /v1/admin/keys</c> to a new key.</summary>
internal static class ApiKeyBinder
{
    private const int MaxScopes = 64;
    private const int MaxPrefixBytes = 256;
    private static readonly TimeSpan MaxLife = TimeSpan.FromDays(36_500);

    public static (ApiKey Key, string Secret) Bind(ApiKeyBody body, TimeProvider time)
    {
        var name = CredentialMembers.ReadName(body.Name);
        if (
            !Enum.TryParse<Role>(body.Role, ignoreCase: true, out var role)
            || !Enum.IsDefined(role)
            || Permission.NameOf(role) != body.Role
        )
            throw BadInput.Request("role must be monitor, reader, writer, operator or admin.");
        if (body.Keyspaces is not null && role is not (Role.Reader or Role.Writer))
            throw BadInput.Request(
                "Only readers and writers can be limited to keyspaces, "
                    + $"because the role {body.Role} is for the whole cluster."
            );
        if (body.Keyspaces is { Count: 0 or > MaxScopes })
            throw BadInput.Request(
                $"keyspaces has {body.Keyspaces.Count} entries; it must have 1 to {MaxScopes}, or be absent."
            );
        if (body.RequestsPerSecond < 1)
            throw BadInput.Request($"requestsPerSecond is {body.RequestsPerSecond}; it must be at least 1, or absent.");

        var (key, secret) = ApiKeySecret.Create(name, role, time);
        var expiry = body.Expires is { } text ? BindExpiry(text, key.CreatedAt) : (DateTimeOffset?)null;
        return (
            key with
            {
                Scopes = body.Keyspaces?.Select(BindScope).ToList(),
                ExpiresAt = expiry,
                RequestsPerSecond = body.RequestsPerSecond,
            },
            secret
        );
    }

    private static KeyScope BindScope(ApiKeyScope? scope, int index)
    {
        if (
            scope?.Name is not { } name
            || !KeyspaceName.IsValid(name)
            || name.StartsWith(KeyspaceName.SystemPrefix, StringComparison.Ordinal)
        )
            throw BadInput.Request(
                $"$.keyspaces[{index}].name must be {KeyspaceName.Rule}, and not name a system keyspace."
            );
        if (scope is { Prefix: null, Prefix64: null })
            return new(name, []);
        if (scope is { Prefix: not null, Prefix64: not null })
            throw BadInput.Request($"$.keyspaces[{index}] has both prefix and prefix64; give only one of them.");

        // An empty prefix is more likely an unset variable than the wish to open the whole keyspace.
        var prefix = JsonOperands.Bytes(scope.Prefix, scope.Prefix64, "prefix64");
        return prefix.Length is > 0 and <= MaxPrefixBytes
            ? new(name, prefix)
            : throw BadInput.Request(
                $"The prefix of $.keyspaces[{index}] has {prefix.Length} bytes; "
                    + $"it must have 1 to {MaxPrefixBytes}, or be absent."
            );
    }

    private static DateTimeOffset BindExpiry(string text, DateTimeOffset now) =>
        DateTimeOffset.FromUnixTimeMilliseconds(now.ToUnixTimeMilliseconds())
        + CredentialMembers.ReadLifetime(text, now, MaxLife);
}
