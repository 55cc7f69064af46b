using GrainDb.Cli.Running;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Cli.Data;

/// <summary>Ids of leases on the command line.</summary>
internal static class LeaseIds
{
    /// <summary>Refuses a text such as an unset variable, which would also name another route.</summary>
    public static string Check(string id) =>
        LeaseId.IsValid(id)
            ? id
            : throw new VerbException($"'{id}' is no id of a lease; give what graindb lease grant has printed.");
}
