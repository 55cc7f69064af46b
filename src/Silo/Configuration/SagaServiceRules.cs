using GrainDb.Grains;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Membership.Starting;

namespace GrainDb.Silo.Configuration;

/// <summary>
/// Reads the services that sagas can call over HTTP. <c>SagaTargets</c> lists the permitted schemes, hosts and ports.
/// <c>SagaServices</c> has the services by name, each with <c>Url</c>, <c>Actions</c>, <c>QuotedKeys</c> and
/// <c>Headers</c>. <c>Actions</c> maps each action that is not registered in the database to the one that undoes it,
/// or to an empty string for none.
/// </summary>
internal static class SagaServiceRules
{
    private static readonly string[] SettingsOfService = ["Url", "Actions", "QuotedKeys", "Headers"];

    public static IReadOnlySet<string> ReadTargets(string text) =>
        text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(target =>
                Uri.TryCreate(target, UriKind.Absolute, out var url)
                && url.Scheme is "http" or "https"
                && url.PathAndQuery == "/"
                && url.UserInfo.Length == 0
                && url.Fragment.Length == 0
                && url.Host.Length > 0
                    ? SagaHttpOptions.TargetOf(url)
                    : throw new FormatException("each must be http://HOST:PORT or https://HOST:PORT")
            )
            .ToHashSet();

    public static IReadOnlyList<HttpServiceOptions> ReadServices(
        IConfigurationSection section,
        IReadOnlySet<string> targets
    )
    {
        var services = section.GetChildren().Select(child => ReadService(child, targets)).ToList();
        return services.Count <= HttpServiceOptions.MaxServices
            ? services
            : throw Refused(section, $"{services.Count} services: at most {HttpServiceOptions.MaxServices}");
    }

    private static HttpServiceOptions ReadService(IConfigurationSection service, IReadOnlySet<string> targets)
    {
        if (service.GetChildren().FirstOrDefault(child => !SettingsOfService.Contains(child.Key)) is { } unknown)
            throw Refused(unknown, $"unknown setting, must be {string.Join(", ", SettingsOfService)}");
        if (GrainDbNode.BuiltInServices.Contains(service.Key, StringComparer.OrdinalIgnoreCase))
            throw Refused(service, "this is a service of GrainDb itself, take another name");
        if (!Uri.TryCreate(service["Url"], UriKind.Absolute, out var url))
            throw Refused(service, "needs Url, http:// or https://");
        var actions = service
            .GetSection("Actions")
            .GetChildren()
            .ToDictionary(
                action => action.Key,
                action => string.IsNullOrEmpty(action.Value) ? null : action.Value,
                StringComparer.Ordinal
            );
        var isQuoted = false;
        if (service["QuotedKeys"] is { } quoted && !bool.TryParse(quoted, out isQuoted))
            throw Refused(service.GetSection("QuotedKeys"), $"'{quoted}' must be true or false");
        var headers = service.GetSection("Headers");
        if (!string.IsNullOrEmpty(headers.Value))
            throw Refused(headers, "needs a member for each header, such as Headers:Authorization");
        var options = new HttpServiceOptions(service.Key, url, actions)
        {
            QuotedKeys = isQuoted,
            Headers = headers
                .GetChildren()
                .ToDictionary(header => header.Key, header => header.Value ?? "", StringComparer.Ordinal),
        };
        if (options.WhyNot() is { } problem)
            throw Refused(service, problem);
        return targets.Contains(SagaHttpOptions.TargetOf(url))
            ? options
            : throw Refused(
                service,
                $"{SagaHttpOptions.TargetOf(url)} is not among {Setting.Section}:{Settings.SagaTargets.Key}, "
                    + "the targets that may be called"
            );
    }

    private static StartRefusedException Refused(IConfigurationSection where, string why) =>
        new($"{where.Path}: {why}");
}
