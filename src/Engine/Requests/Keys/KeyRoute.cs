using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Keys;

/// <summary>Where a strong key lies by one view of the catalog, or why it lies nowhere.</summary>
internal readonly record struct KeyRoute(
    KeyspaceDescriptor? Keyspace,
    RangeDescriptor? Range,
    ReadOnlyMemory<byte> RoutingKey,
    Failure? Failure
)
{
    public static KeyRoute Find(CatalogSnapshot view, string keyspace, ReadOnlyMemory<byte> key)
    {
        if (view.FindActive(keyspace) is not { } map)
            return new() { Failure = NoKeyspace(keyspace) };
        if (CheckFamily(map) is { } eventual)
            return new() { Failure = eventual };
        var routingKey = map.RoutingKeyOf(key);
        return new(map.Keyspace, map.Find(routingKey.Span), routingKey, Failure: null);
    }

    public static Failure? CheckFamily(KeyspaceMap map) =>
        map.Keyspace.Family == KeyspaceFamily.Strong
            ? null
            : Failure.NotApplied(
                ErrorCode.UnsupportedForFamily,
                $"keyspace '{map.Keyspace.Name}' is eventual: it has no scans, history, snapshots, transactions or "
                    + "change feeds. To see its keys, list them: /v1/list, ListAsync in C#, or graindb export"
            );

    public static Failure NoKeyspace(string keyspace) =>
        Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'");
}
