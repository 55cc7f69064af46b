using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace GrainDb.Grains.Placement;

/// <summary>
/// Tells whose part of Orleans' distributed grain directory registers a grain. A silo has one part by default, of a
/// random size, so one silo may have nearly all. The answer is only a hint: parts are handed over after a change of the
/// membership, and a user's silo may have another directory.
/// </summary>
internal sealed class DirectoryShares(IClusterMembershipService membership, IOptions<GrainDirectoryOptions> options)
{
    /// <summary>The silo that registers each grain, by the membership of now; null while no silo is active.</summary>
    public Func<GrainId, SiloAddress?> Owners()
    {
        var parts = membership
            .CurrentSnapshot.Members.Values.Where(member => member.Status == SiloStatus.Active)
            .SelectMany(
                member => options.Value.GetPartitionBoundaries(member.SiloAddress, options.Value.PartitionsPerSilo),
                (member, start) => (member.SiloAddress, Start: start)
            )
            .ToList();
        return grain =>
        {
            // A part holds the hashes above its start, up to the next start on the ring.
            var hash = grain.GetUniformHashCode();
            return parts.Count == 0 ? null : parts.MinBy(part => unchecked(hash - part.Start - 1)).SiloAddress;
        };
    }
}
