using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Leases;

/// <summary>The leader of a range of leases, on the node of the reaper.</summary>
internal interface ILeaseLeader
{
    /// <summary>Whether it could commit a renewal now.</summary>
    bool TakesRenewals { get; }

    /// <summary>
    /// Differs after a restore, a forced failover and a recovery. These can lose renewals that were acknowledged, so
    /// the ages of the older ones must not count.
    /// </summary>
    UInt128 History { get; }

    /// <summary>Reads the changes below <see cref="LeaseRows.StatePrefix"/>, and does not wait for any.</summary>
    ValueTask<RangeChangesResult> ChangesAsync(Timestamp after, CancellationToken cancellationToken);
}
