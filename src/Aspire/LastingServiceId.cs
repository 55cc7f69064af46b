using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.Configuration;

namespace Aspire.Hosting;

/// <summary>
/// Orleans stores states and reminders under its service id. Without <c>WithServiceId</c>, Aspire generates another id
/// for each run, so grains would begin empty although the database has kept their states. Every resource therefore
/// gets the name of that parameter, such as <c>house-service-id</c>, which is the same in every run. That includes
/// those without a provider of GrainDb, because a client finds its silos under their service id.
/// </summary>
internal static class LastingServiceId
{
    private const string Variable = "Orleans__ServiceId";

    /// <summary>Call it when the model is complete, so that the callbacks run after those of Orleans.</summary>
    public static void AddTo(DistributedApplicationModel model, IConfiguration configuration)
    {
        foreach (var resource in model.Resources.OfType<IResourceWithEnvironment>())
            resource.Annotations.Add(new EnvironmentCallbackAnnotation(variables => Replace(variables, configuration)));
    }

    private static void Replace(Dictionary<string, object> variables, IConfiguration configuration)
    {
        if (
            variables.GetValueOrDefault(Variable) is ParameterResource { Default: GenerateParameterDefault } id
            && configuration[$"Parameters:{id.Name}"] is null
        )
            variables[Variable] = id.Name;
    }
}
