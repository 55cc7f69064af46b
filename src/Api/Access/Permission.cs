using GrainDb.Interfaces.Access;

namespace GrainDb.Api.Access;

/// <summary>
/// The API keys that a route admits. Every route has one as metadata (<see cref="RoutePermissions"/>); the last one
/// counts.
/// </summary>
/// <param name="Role">The lowest role.</param>
internal sealed record Permission(Role Role)
{
    public static readonly Permission Monitor = new(Role.Monitor);
    public static readonly Permission Reader = new(Role.Reader);
    public static readonly Permission Writer = new(Role.Writer);
    public static readonly Permission Operator = new(Role.Operator);
    public static readonly Permission Admin = new(Role.Admin);
    public static readonly Permission ScopedReader = Reader with { AdmitsScopes = true };
    public static readonly Permission ScopedWriter = Writer with { AdmitsScopes = true };
    public static readonly Permission LeaseHolder = ScopedWriter with { KeepsLeases = true };
    public static readonly Permission AnyKey = Monitor with { AdmitsScopes = true };

    /// <summary>For pages that are the same in every database.</summary>
    public static readonly Permission Manual = AnyKey with { IsPage = true };

    public static readonly Permission Probe = Manual with { IsProbe = true, AdmitsStaleKeys = true };

    /// <summary>For the files of the console, which must load before it can ask for a key.</summary>
    public static readonly Permission Open = Manual with { IsOpen = true };

    /// <summary>
    /// Whether keys with scopes pass too. The route's handler must then check everything that it touches with the
    /// <see cref="Caller"/>.
    /// </summary>
    public bool AdmitsScopes { get; init; }

    /// <summary>
    /// Whether a GET can have the key as the password of Basic authentication. A browser adds that password also to
    /// requests that a foreign page causes, so no route with data or effects accepts it.
    /// </summary>
    public bool IsPage { get; init; }

    /// <summary>Whether <see cref="ApiOptions.HasOpenProbes"/> opens the route.</summary>
    public bool IsProbe { get; init; }

    /// <summary>
    /// Whether the route accepts known keys beyond <see cref="ApiOptions.MaxKeyAge"/>. For routes that have no data,
    /// and must show the outage.
    /// </summary>
    public bool AdmitsStaleKeys { get; init; }

    /// <summary>Whether the route renews or ends leases. A key's other requests must not use up their rate.</summary>
    public bool KeepsLeases { get; init; }

    /// <summary>Whether the route needs no key at all.</summary>
    public bool IsOpen { get; init; }

    /// <summary>
    /// Whether readers and writers reach the handler too, to repeat what is done already. The handler must
    /// change nothing for them (<see cref="Repetition"/>).
    /// </summary>
    public bool AllowsRepetition { get; init; }

    public bool Admits(ApiKey key) => key.Role >= Role && (key.Scopes is null || AdmitsScopes);

    public static string NameOf(Role role) => role.ToString().ToLowerInvariant();
}
