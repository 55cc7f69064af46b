using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Eventual;

/// <summary>Stores many values in an eventual keyspace at once.</summary>
internal interface IEventualLoads
{
    /// <summary>
    /// Does for each row what a read and a put with the context of that read would do. The whole is not atomic.
    /// </summary>
    /// <param name="rows">Puts. With <see cref="PackedWrites.RequiresAbsence"/>, existing keys are skipped.</param>
    /// <param name="level">Of the reads and of the writes.</param>
    /// <param name="notAfter">The latest time at which a write may begin; zero for none.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up. Rows may still be stored.</param>
    /// <returns>The indexes of the rows that were left out because their keys exist, in ascending order.</returns>
    /// <exception cref="Errors.GrainDbException">Its outcome is unknown if any row may be stored.</exception>
    Task<int[]> LoadAsync(
        PackedWrites rows,
        EventualLevel level,
        Timestamp notAfter,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}
