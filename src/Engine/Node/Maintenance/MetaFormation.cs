using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Forms the first configuration of the catalog. This happens once in the life of a database, and only the bootstrap
/// nodes take part.
/// <para>
/// Each bootstrap node with a new data directory creates a meta replica with its own id and an unknown configuration.
/// Such a replica can follow and vote, but not campaign. Then the first bootstrap node does two steps. (1) It asks all
/// bootstrap nodes for their replicas, and names its own. Each node durably commits its replica to the first replica
/// that asks, provided that its replica was never opened and the node belongs to no database. (2) When all have agreed,
/// and no live node knows a database, it writes the configuration with all of them into its manifest. Now its replica
/// may campaign, and the others learn the configuration from its log.
/// </para>
/// <para>
/// Invariant: at most one configuration is ever formed from existing replicas, because it needs all bootstrap nodes,
/// and each is committed to one asking replica. Otherwise a first bootstrap node with a new disk could form a second
/// configuration while a suspended process still uses the old disk. The two could have majorities without a common
/// replica. Instead, a node that lost its disk has a new replica id, is refused by the others, and waits until a
/// membership change replaces its old replica. If the first bootstrap node loses its disk before the database exists,
/// no node can form one. Nothing was stored then, and the operator empties the directories of all bootstrap nodes.
/// </para>
/// <para>
/// After a crash before or during step 1, the node repeats the same question and gets the same answers. A peer that
/// lost its disk meanwhile answers with its new replica. After step 2 the manifest has the configuration, and the node
/// asks nobody. A peer that loses its disk after it has agreed counts as a voter that is down.
/// </para>
/// </summary>
internal sealed class MetaFormation(INodeSettings node, NodeStorage storage, INodes nodes, TimeProvider time)
{
    /// <summary>A node reads no catalog while it waits, so one silent node must not hold it up for long.</summary>
    private static readonly TimeSpan AnswerWait = TimeSpan.FromSeconds(1);

    public bool FormsMetaRange => node.BootstrapNodes[0] == node.Name;

    /// <summary>
    /// Whether this node may create the database: it has formed the catalog and belongs to no database yet.
    /// </summary>
    public bool MayCreateDatabase =>
        FormsMetaRange && storage.Identity.DatabaseId is null && IsFormedHere(storage.FindReplica(RangeId.Meta));

    /// <summary>Forms the catalog if that is this node's task. Idempotent.</summary>
    /// <returns>Why the range is not formed yet; null if it is, or if another node forms it.</returns>
    public async Task<string?> FormAsync(CancellationToken cancellationToken)
    {
        if (!FormsMetaRange || storage.Identity.DatabaseId is not null)
            return null;
        if (storage.FindReplica(RangeId.Meta) is not { } own)
            return $"node {node.Name} has no replica of the catalog";
        if (!IsFormedHere(own))
        {
            // No limit of its own: the node that is slow to answer may be a member of a database.
            if (await LearnAsync(Timeout.InfiniteTimeSpan, cancellationToken) is { DatabaseId: { } database })
                return $"database {NodeIdentity.NameOf(database)} already exists";
            var absent = node.BootstrapNodes.Where(name => !nodes.IsUp(name)).ToList();
            if (absent.Count > 0)
                return $"waiting for bootstrap nodes to create the database; missing: {string.Join(", ", absent)}";
            var offers = await Task.WhenAll(
                    node.BootstrapNodes.Select(name => nodes.OfferMetaReplicaAsync(name, own.Id))
                )
                .WaitAsync(cancellationToken);
            if (Array.Find(offers, offer => offer.Replica is null) is { } refused)
                return $"the catalog cannot be formed: {refused.Refusal}";
            ReplicaDescriptor[] voters =
            [
                .. node.BootstrapNodes.Select(
                    (name, index) => new ReplicaDescriptor(name, offers[index].Replica!.Value)
                ),
            ];
            storage.FormMetaRange(own.Id, new RangeConfiguration(voters, []));
        }

        storage.RememberMetaRange(
            CatalogRange.Formed(storage.FindReplica(RangeId.Meta)!.Initial.Voters),
            Timestamp.Zero,
            storage.Identity.DatabaseId
        );
        return null;
    }

    /// <summary>
    /// Asks all live nodes for the voters of the catalog, and keeps the newest answer by the catalog's own
    /// timestamps. So a node that was down while the voters changed finds the present ones, even if none of the old
    /// ones is left. A node that belongs to a database ignores nodes of other databases.
    /// </summary>
    public Task LearnAsync(CancellationToken cancellationToken) =>
        LearnAsync(ControlFaults.AwaitSilentNodes ? Timeout.InfiniteTimeSpan : AnswerWait, cancellationToken);

    /// <returns>An answer from a member of a database; null if no live node is a member.</returns>
    private async Task<MetaKnowledge?> LearnAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var answers = await Task.WhenAll(
            nodes
                .Health.Up.Where(name => name != node.Name)
                .Select(name => LearnFromAsync(name).OrDefaultAsync(timeout, time, cancellationToken))
        );
        return Array.FindLast(answers, answer => answer?.DatabaseId is not null);
    }

    /// <summary>An answer that comes too late for its round serves the next one.</summary>
    private async Task<MetaKnowledge> LearnFromAsync(string name)
    {
        var answer = await nodes.GetMetaKnowledgeAsync(name);
        storage.RememberMetaRange(answer.MetaRange, answer.AsOf, answer.DatabaseId);
        return answer;
    }

    private static bool IsFormedHere(ReplicaManifest.Entry? own) =>
        own is not null && own.Initial != RangeConfiguration.Unknown;
}
