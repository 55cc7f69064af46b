using GrainDb.Membership;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Server.Hosting;

/// <summary>
/// A silo has either bootstrap nodes or the cluster's own membership, and its directory has the same. Two tables would
/// make two clusters of one database. Only the built host can tell, because the calls come in any order.
/// </summary>
internal sealed class BootstrapCheck(GrainDbOptions settings, IServiceProviderIsService services)
    : IConfigurationValidator
{
    private const string Own = nameof(GrainDbMembership.UseGrainDbMembership);

    public void ValidateConfiguration() => Check(settings);

    private void Check(GrainDbOptions options)
    {
        var problem = (services.IsService(typeof(HostedMember)), options.Bootstrap.Count > 0) switch
        {
            (true, true) => $"Bootstrap must be empty with {Own}; `graindb init` creates the database",
            (false, false) => $"Bootstrap is ''; it must name an odd number of different nodes, unless you call {Own}",
            (false, true)
                when Founding.IsPrepared(options.DataDirectory)
                    || Founding.HasJoined(Path.Combine(options.DataDirectory, options.Node)) =>
                $"DataDirectory {options.DataDirectory} needs {Own}, in place of Bootstrap",
            _ => null,
        };
        if (problem is not null)
            throw new ArgumentException(problem, nameof(options));
    }
}
