using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Core.Unique;

namespace GrainDb.Server.Backend;

/// <summary>
/// The database through the node in this silo. It calls the node's stores, and checks its arguments with the code of
/// the HTTP routes, so that both hosts refuse the same and take each other's cursors.
/// </summary>
internal sealed class NodeBackend(NodeAccess node) : IBackend
{
    public TimeProvider Time => TimeProvider.System;

    public TimeSpan Timeout => node.Timeout;

    public bool IsOwnNode => true;

    public IKeyBackend Keys { get; } = new NodeKeys(node);

    public ITransactionBackend Transactions { get; } = new NodeTransactions(node);

    public ICatalogBackend Catalog { get; } = new NodeCatalog(node);

    public UniqueRegistry UniqueRules { get; } =
        new(new NodeUniqueRules(node), TimeProvider.System, () => node.Timeout);

    public ILeaseBackend Leases { get; } = new NodeLeases(node);

    public ISagaBackend Sagas { get; } = new NodeSagas(node);

    public IStepBackend Steps { get; } = new NodeSteps(node);

    public Task PauseAsync(TimeSpan pause, CancellationToken cancellationToken) => Task.Delay(pause, cancellationToken);

    /// <summary>The node answers from what it knows, so it needs no time limit.</summary>
    public async Task<(bool IsReady, string Description)> CheckReadinessAsync(
        TimeSpan limit,
        CancellationToken cancellationToken
    ) =>
        await node.Get<SiloReadiness>().WhyNotAsync(cancellationToken) is { } reason
            ? (false, reason)
            : (true, "The node of this silo is ready.");

    /// <summary>All grains of the silo share the client, so none of them may end it.</summary>
    public void Dispose() { }
}
