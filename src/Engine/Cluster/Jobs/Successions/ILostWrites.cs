using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Jobs.Successions;

/// <summary>Where the writes go that a successor lacks. Storing one twice lists it once.</summary>
internal interface ILostWrites
{
    /// <summary>Stores lost writes durably, and returns their number.</summary>
    /// <exception cref="GrainDbException">Some may not be stored.</exception>
    Task<long> AddAsync(
        FailoverRow failover,
        KeyspaceDescriptor keyspace,
        IEnumerable<LaterWrite> writes,
        CancellationToken cancellationToken
    );

    /// <summary>Stores commits durably that other ranges may not know.</summary>
    /// <exception cref="GrainDbException">Some may not be stored.</exception>
    Task AddCommitsAsync(FailoverRow failover, Resolution[] commits, CancellationToken cancellationToken);
}
