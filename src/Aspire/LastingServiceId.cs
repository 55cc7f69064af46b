using System.Reflection;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Configuration.UserSecrets;

namespace Aspire.Hosting;

/// <summary>
/// Orleans stores states and reminders under its service id. Without <c>WithServiceId</c>, Aspire generates that id,
/// and can keep it only in the AppHost's user secrets. If the AppHost has none, each run gets another id, so grains
/// would begin empty although the database has kept their states. Every resource then gets the name of that parameter,
/// such as <c>house-service-id</c>. That includes those without a provider of GrainDb, because a client finds its silos
/// by it.
/// </summary>
internal static class LastingServiceId
{
    private const string Variable = "Orleans__ServiceId";

    /// <summary>Call it when the model is complete, so that the callbacks run after those of Orleans.</summary>
    public static void AddTo(IDistributedApplicationBuilder builder)
    {
        if (builder.AppHostAssembly?.GetCustomAttribute<UserSecretsIdAttribute>() is not null)
            return;
        foreach (var resource in builder.Resources.OfType<IResourceWithEnvironment>())
            resource.Annotations.Add(new EnvironmentCallbackAnnotation(variables => Replace(variables, builder)));
    }

    /// <summary>A parameter that the user has added is a resource of the model, and a generated one is not.</summary>
    private static void Replace(Dictionary<string, object> variables, IDistributedApplicationBuilder builder)
    {
        if (
            variables.GetValueOrDefault(Variable) is ParameterResource id
            && !builder.Resources.Contains(id)
            && builder.Configuration[$"Parameters:{id.Name}"] is null
        )
            variables[Variable] = id.Name;
    }
}
