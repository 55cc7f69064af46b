using GrainDb.Providers.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Storage;

namespace GrainDb.Providers.Registration;

/// <summary>
/// A key does not contain the storage's name. So a grain with states of one name in two storages of one keyspace would
/// read each as the other, and the silo does not start.
/// </summary>
internal sealed class SharedRowCheck(IServiceProvider host, IOptions<GrainTypeOptions> grains) : IConfigurationValidator
{
    public void ValidateConfiguration()
    {
        foreach (var grain in grains.Value.Classes)
        {
            var namesakes = DeclaredState
                .AllOf(grain)
                .DistinctBy(state => (state.Name, state.Storage))
                .GroupBy(state => state.Name, state => state.Storage)
                .Where(storages => storages.Count() > 1);
            foreach (var storages in namesakes)
            {
                if (
                    storages.GroupBy(PlaceOf).FirstOrDefault(same => same.Key is not null && same.Count() > 1) is
                    { } clash
                )
                    throw Databases.Wrong(
                        $"grain storages '{string.Join("' and '", clash)}'",
                        $"they share a keyspace, so the states '{storages.Key}' of {grain.Name} would be one row. "
                            + "Give one storage another Keyspace, or one state another name."
                    );
            }
        }
    }

    private object? PlaceOf(string storage) =>
        host.GetKeyedService<IGrainStorage>(storage) is GrainDbGrainStorage own
            ? (own.Database, own.Format.Table.Keyspace)
            : null;
}
