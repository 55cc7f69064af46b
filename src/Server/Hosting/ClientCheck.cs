using GrainDb.Client;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Server.Hosting;

/// <summary>
/// Refuses the start of a silo that has a second plain <see cref="GrainDbClient"/>. The last registration would win, so
/// some of its code would silently use the wrong database.
/// </summary>
internal sealed class ClientCheck(IServiceCollection services) : IConfigurationValidator
{
    public void ValidateConfiguration()
    {
        if (services.Count(service => service.ServiceType == typeof(GrainDbClient) && !service.IsKeyedService) > 1)
            throw new OrleansConfigurationException(
                "This host has two registrations of GrainDbClient: AddGrainDb adds the client of its own node, and "
                    + "AddGrainDbClient or your code another one. Remove the other one if it leads to the same "
                    + "database. Else add it with AddKeyedGrainDbClient(\"name\"), and ask for it with "
                    + "[FromKeyedServices(\"name\")]."
            );
    }
}
