using System.Security.Cryptography;
using System.Text;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// An index by one view of the catalog. Its id follows from the history and the home of its keys. So the write that
/// shows a restore, a failover, a recovery or a new home also gives it new, empty entries.
/// </summary>
internal sealed class CatalogIndex
{
    public CatalogIndex(KeyspaceDescriptor keyspace, IndexDefinition definition)
    {
        (Keyspace, Layout) = (keyspace.Name, new(definition));
        var home = keyspace.Regions?.RuleFor(definition.Prefix)?.Home;
        var history = string.Join(
            '/',
            Keyspace,
            keyspace.CreatedAt,
            keyspace.FailedOverAt,
            home,
            definition.Name,
            definition.Build
        );
        Id = new(SHA256.HashData(Encoding.UTF8.GetBytes(history)).AsSpan(0, 16), bigEndian: true);
        Entries = $"{SystemNames.IndexPrefix}{Id:N}";
    }

    public string Keyspace { get; }

    public IndexLayout Layout { get; }

    public Guid Id { get; }

    /// <summary>The name of the keyspace with its entries.</summary>
    public string Entries { get; }

    public IndexDefinition Definition => Layout.Definition;

    /// <summary>Its entries; null if they do not exist yet, are outdated, or have lost writes.</summary>
    public KeyspaceMap? FindEntries(CatalogSnapshot view) =>
        view.Indexes.ContainsKey(Entries) && view.FindActive(Entries) is { Keyspace.FailedOverAt.IsZero: true } map
            ? map
            : null;

    public Failure NotReady(string why) =>
        Failure.NotApplied(ErrorCode.IndexNotReady, $"index '{Definition.Name}' is not ready: {why}") with
        {
            RetryAfter = TimeSpan.FromSeconds(1),
        };
}
