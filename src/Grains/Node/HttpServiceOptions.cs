using System.Collections.ObjectModel;
using GrainDb.Engine.Sagas;

namespace GrainDb.Grains.Sagas.Http;

/// <summary>An HTTP service that sagas may call, as the operator configured it.</summary>
/// <param name="Name">The service's name in saga definitions.</param>
/// <param name="Url">The absolute address to which all calls are posted.</param>
/// <param name="Actions">Actions beside the registered ones, each with the action that undoes it, or null.</param>
public sealed record HttpServiceOptions(string Name, Uri Url, IReadOnlyDictionary<string, string?> Actions)
{
    /// <summary>
    /// Whether calls send the <c>Idempotency-Key</c> as a string in quotes, as the IETF draft of the header requires.
    /// Steps that are already scheduled keep their form.
    /// </summary>
    public bool QuotedKeys { get; init; }

    /// <summary>Headers of every call, such as <c>Authorization</c>. No message shows their values.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>The most HTTP services that a cluster may have.</summary>
    public const int MaxServices = 100;

    /// <summary>The most actions that the settings may list for a service.</summary>
    public const int MaxActions = 100;

    /// <summary>Returns what is wrong with the options; null if they are valid.</summary>
    public string? WhyNot()
    {
        if (!SagaDefinition.IsName(Name, SagaLimits.MaxNameLength))
            return $"a service's name is 1 to {SagaLimits.MaxNameLength} of A-Z a-z 0-9 . _ -";
        if (
            !Url.IsAbsoluteUri
            || Url.Scheme is not ("http" or "https")
            || Url.UserInfo.Length > 0
            || Url.Fragment.Length > 0
        )
            return "the URL must be http:// or https://, without user and fragment";
        using var probe = new HttpRequestMessage();
        foreach (var (name, value) in Headers)
        {
            if (
                name.ToLowerInvariant() is "idempotency-key" or "transfer-encoding"
                || !probe.Headers.TryAddWithoutValidation(name, value)
            )
                return $"header '{name}': the name is invalid, or the node sets this header itself";
            if (string.IsNullOrEmpty(value) || value.AsSpan().ContainsAnyExceptInRange(' ', '~'))
                return $"header '{name}': the value must be one line of printable ASCII";
        }

        if (Actions.Count > MaxActions)
            return $"Actions can list at most {MaxActions}; register the others in the database";
        return
            Actions
                .Keys.Concat(Actions.Values.OfType<string>())
                .FirstOrDefault(action => !SagaDefinition.IsName(action, SagaLimits.MaxNameLength))
                is { } wrong
            ? $"action '{wrong}': a name is 1 to {SagaLimits.MaxNameLength} of A-Z a-z 0-9 . _ -"
            : null;
    }
}

/// <summary>The HTTP services that sagas may call.</summary>
/// <param name="AllowedTargets">The allowed targets, as <c>https://host:443</c>. None by default.</param>
/// <param name="Services">The services. The URL of each must be at an allowed target.</param>
public sealed record SagaHttpOptions(IReadOnlySet<string> AllowedTargets, IReadOnlyList<HttpServiceOptions> Services)
{
    public static readonly SagaHttpOptions None = new(new HashSet<string>(), []);

    /// <summary>The target of a URL: scheme, host and port, in lower case.</summary>
    public static string TargetOf(Uri url)
    {
        ArgumentNullException.ThrowIfNull(url);
        return $"{url.Scheme}://{url.IdnHost.ToLowerInvariant()}:{url.Port}";
    }
}
