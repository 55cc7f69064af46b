using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Planning;

/// <summary>Which rows the catalog should have for its indexes. Pure.</summary>
internal static class IndexRows
{
    /// <summary>Entries are copies of data, so they must follow one rule of its regions.</summary>
    /// <exception cref="GrainDbException">The keys of an index lie under several.</exception>
    public static void RequireOneRule(KeyspaceDescriptor keyspace)
    {
        foreach (var index in keyspace.Indexes ?? [])
        {
            if (FindInnerRule(keyspace, index.Prefix) is { } rule)
                throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.InvalidRequest,
                        $"only some keys of index '{index.Name}' would lie under the rule for '{rule}'; "
                            + "the prefix of an index must lie under one rule of the regions"
                    )
                );
        }
    }

    /// <summary>The prefix of a rule that has only some of the keys with a prefix; null if there is none.</summary>
    public static string? FindInnerRule(KeyspaceDescriptor keyspace, byte[] prefix) =>
        (keyspace.Regions?.Rules ?? [])
            .Select(rule => rule.Prefix)
            .FirstOrDefault(rule =>
                Encoding.UTF8.GetBytes(rule) is var bytes && bytes.Length > prefix.Length && bytes.StartsWith(prefix)
            );

    /// <summary>The row of a keyspace with other indexes.</summary>
    public static MetaChange With(KeyspaceMap map, IEnumerable<IndexDefinition> indexes)
    {
        var sorted = indexes.OrderBy(index => index.Name, StringComparer.Ordinal).ToList();
        return MetaChange.Put(map.Keyspace with { Indexes = sorted is [] ? null : sorted }, map.State);
    }

    /// <summary>Has the indexes built anew that have their keys, or their entries, in a keyspace.</summary>
    public static MetaChange[] Rebuild(CatalogSnapshot view, string keyspace, Func<Guid> newId)
    {
        var only = view.Indexes.GetValueOrDefault(keyspace);
        return view.FindActive(only?.Keyspace ?? keyspace) is { Indexes: [_, ..] all } map
            ?
            [
                With(
                    map,
                    all.Select(each =>
                        (only ?? each).Id == each.Id ? each.Definition with { Build = newId() } : each.Definition
                    )
                ),
            ]
            : [];
    }

    /// <summary>The keyspace of an index's entries, as it should be.</summary>
    public static KeyspaceDescriptor EntriesOf(CatalogSnapshot view, CatalogIndex index)
    {
        var map = view.FindActive(index.Keyspace)!;
        var rule = SystemRegions.RegionsOf(view, map)?.RuleFor(index.Definition.Prefix);

        // After a forced failover a rule can name regions, and more nodes, than a new keyspace can get.
        var nodes = rule is { Survive: Survival.Node } ? view.Rings.GetValueOrDefault(rule.Home)?.Nodes.Count : null;
        return new()
        {
            Name = index.Entries,
            Retention = map.Keyspace.Retention,
            ReplicationFactor = Math.Min(map.Keyspace.ReplicationFactor, nodes ?? int.MaxValue),
            Regions =
                rule is null || view.Regions.Count < 2
                    ? null
                    : new()
                    {
                        Home = rule.Home,
                        Survive = rule.Survive,
                        Readers = [.. rule.Readers.Where(view.Rings.ContainsKey)],
                        IsPinned = true,
                    },
        };
    }

    /// <summary>The change that an existing keyspace of entries needs; empty for none.</summary>
    public static MetaChange[] Adjust(CatalogSnapshot view, string entries, Func<Guid> newId)
    {
        if (view.FindKeyspace(entries) is not { IsGoing: false, Keyspace: var present } map)
            return [];

        // No transaction joins entries with other keys. So they need no closing, and go without a majority too.
        if (view.Indexes.GetValueOrDefault(entries) is not { } index)
            return [MetaChange.Put(present, KeyspaceState.Closed)];
        if (!present.FailedOverAt.IsZero)
            return Rebuild(view, entries, newId);

        var wanted = EntriesOf(view, index);
        if (
            (present.Retention, present.ReplicationFactor) == (wanted.Retention, wanted.ReplicationFactor)
            && RegionRules.Same(present.Regions, wanted.Regions)
        )
            return [];
        return
        [
            MetaChange.Put(
                wanted with
                {
                    CreatedAt = present.CreatedAt,
                    Generation = present.Generation + 1,
                },
                map.State
            ),
        ];
    }
}
