using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Core.Unique;

namespace GrainDb.Client.Core.Backend;

/// <summary>
/// How a <see cref="GrainDbClient"/> reaches its database: over HTTP, or through the node in its own silo. A backend
/// deals in bytes and versions. JSON, unique rules, locks and the loops of updates and transactions lie above it, and
/// so are the same on both hosts.
/// <para>
/// Each call repeats temporary failures until <see cref="Timeout"/>, takes effect once, and fails with a
/// <see cref="GrainDbException"/>. A backend keeps no memory that a call has passed to it.
/// </para>
/// </summary>
internal interface IBackend : IDisposable
{
    TimeProvider Time { get; }

    /// <summary>The time limit of a call with all its attempts.</summary>
    TimeSpan Timeout { get; }

    /// <summary>Whether it calls the node in this process.</summary>
    bool IsOwnNode { get; }

    IKeyBackend Keys { get; }

    ITransactionBackend Transactions { get; }

    ICatalogBackend Catalog { get; }

    UniqueRegistry UniqueRules { get; }

    ILeaseBackend Leases { get; }

    ISagaBackend Sagas { get; }

    IStepBackend Steps { get; }

    /// <summary>Waits between the attempts of a transaction or an update.</summary>
    Task PauseAsync(TimeSpan pause, CancellationToken cancellationToken);

    /// <summary>Asks once, for at most <paramref name="limit"/>, whether a node can serve.</summary>
    Task<(bool IsReady, string Description)> CheckReadinessAsync(TimeSpan limit, CancellationToken cancellationToken);
}
