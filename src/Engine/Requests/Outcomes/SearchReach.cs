using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>Which ranges a request may search for a transaction, and whether it may give the transaction up.</summary>
/// <param name="Scopes">Only ranges with keys in these are asked; null for all.</param>
/// <param name="IsOwner">Whether the transaction is the caller's, and so can commit nowhere else.</param>
internal sealed record SearchReach(IReadOnlyList<KeyScope>? Scopes, bool IsOwner)
{
    /// <summary>Whether a transaction that none of the ranges knows has not committed.</summary>
    public bool IsConclusive => IsOwner || Scopes is null;

    /// <summary>Returns null if no range may be asked, because neither an API key nor the database began it.</summary>
    /// <param name="snapshot">This node's view.</param>
    /// <param name="transaction">The id in the request.</param>
    /// <param name="apiKeyId">The caller's API key. Null if it needs none, and so may use everything.</param>
    public static SearchReach? Of(CatalogSnapshot? snapshot, TransactionId transaction, string? apiKeyId)
    {
        if (apiKeyId is null)
            return new(Scopes: null, IsOwner: true);
        if (snapshot is null || !snapshot.ApiKeys.TryGetValue(apiKeyId, out var key))
            return new([], IsOwner: false); // it has just been revoked
        var database = snapshot.Catalog.DatabaseId;
        string[] nodes = [TransactionOwner.AnyNode, .. snapshot.Nodes.Select(node => node.Name)];
        if (TransactionOwner.IsSigned(transaction, database, nodes, [key.Id]))
            return new(key.Role < Role.Writer ? [] : key.Scopes, IsOwner: true); // a reader commits in no range
        var owners = snapshot.ApiKeys.Keys.Concat(snapshot.RevokedKeys.Ids).Append(TransactionOwner.Internal);
        return TransactionOwner.IsSigned(transaction, database, nodes, owners) ? new(key.Scopes, IsOwner: false) : null;
    }

    public bool Includes(string keyspace) => Scopes is null || Scopes.Any(scope => scope.Keyspace == keyspace);

    public bool Includes(KeyspaceDescriptor keyspace, RangeDescriptor range) =>
        Scopes is null
        || Scopes.Any(scope =>
            scope.Keyspace == keyspace.Name
            && (keyspace.Partitioning != KeyspacePartitioning.Range || HasKeysWith(range, scope.Prefix))
        );

    private static bool HasKeysWith(RangeDescriptor range, byte[] prefix) =>
        range.Contains(prefix) || range.Start.AsSpan().StartsWith(prefix);
}
