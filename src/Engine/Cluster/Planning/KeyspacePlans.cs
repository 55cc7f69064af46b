using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ring;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Planning;

/// <summary>Tells what a change of a keyspace's regions would move and cost. Pure.</summary>
internal static class KeyspacePlans
{
    /// <exception cref="Interfaces.Errors.GrainDbException">The change itself would be refused.</exception>
    public static KeyspacePlan Of(
        CatalogSnapshot snapshot,
        string name,
        KeyspacePatch patch,
        Func<RangeId, RangeSize> sizeOf,
        Func<IEnumerable<long?>, double> secondsOf,
        Func<string, bool> isUp
    )
    {
        var changed = KeyspacePatches.Apply(snapshot, name, patch);
        var (map, rings, cuts) = (snapshot.FindKeyspace(name)!, RegionRings.Of(snapshot), RuleCuts.Of(changed.Regions));
        var region = RegionRules.RegionOf(snapshot, map) ?? "";
        var parts = map
            .Ranges.SelectMany(
                range => RuleCuts.Inside(cuts, range.Start, range.End).Prepend(range.Start),
                (range, start) => (Range: range, Start: start)
            )
            .ToList();

        static byte[] RingKeyOf(RangeDescriptor range, byte[] start) =>
            start.AsSpan().SequenceEqual(range.Start) ? range.RingKey : start;

        // The parts have no ids yet. The placement needs ids only to tell them apart.
        var ruled = parts
            .Select(
                (part, index) =>
                    new RuledRange(
                        new RingRange(
                            new RangeId(index),
                            RingRange.TokenOf(name, changed.Partitioning, RingKeyOf(part.Range, part.Start)),
                            [.. part.Range.Nodes]
                        ),
                        changed.Regions?.RuleFor(part.Start) ?? new HomeRule("", region)
                    )
                    {
                        Readers = [.. (part.Range.Readers ?? []).Select(reader => reader.Node)],
                    }
            )
            .ToList();
        var targets = PlacementPlanner.PlaceByRules(snapshot, rings, changed, ruled);
        var split = parts
            .CountBy(part => part.Range.Id)
            .Where(range => range.Value > 1)
            .Select(range => range.Key)
            .ToHashSet();
        var moves = parts
            .Select(
                (part, index) =>
                    MoveOf(
                        rings,
                        changed,
                        part.Range,
                        ruled[index],
                        targets[index],
                        split.Contains(part.Range.Id) ? null : sizeOf(part.Range.Id).Bytes
                    )
            )
            .OfType<KeyspaceMove>()
            .ToList();
        var bytes = moves
            .GroupBy(move => move.Range)
            .Select(range => sizeOf(new RangeId(range.Key)).Bytes * range.Max(Copies))
            .ToList();
        return new KeyspacePlan(
            name,
            changed.ReplicationFactor,
            parts.Count - map.Ranges.Count,
            moves,
            bytes.Sum() ?? 0,
            secondsOf(bytes),
            CostsOf(rings, map.Keyspace, region),
            CostsOf(rings, changed, region)
        )
        {
            Warnings = [.. WarnOfLeavingRegions(snapshot, map, changed, isUp)],
        };
    }

    /// <summary>Names the cases in which the replicas that stay cannot get the writes of those that leave.</summary>
    private static IEnumerable<string> WarnOfLeavingRegions(
        CatalogSnapshot snapshot,
        KeyspaceMap map,
        KeyspaceDescriptor changed,
        Func<string, bool> isUp
    )
    {
        if (changed is not { Family: KeyspaceFamily.Eventual, Regions.Copies: var staying })
            yield break;
        var leaving = map
            .Ranges.SelectMany(range => range.Nodes.GroupBy(snapshot.RegionOf, StringComparer.Ordinal))
            .Where(nodes => nodes.Key is not null && !staying.Contains(nodes.Key, StringComparer.Ordinal))
            .ToList();
        var silent = leaving.Where(nodes => nodes.Count(isUp) * 2 < nodes.Count()).Select(nodes => nodes.Key).ToList();
        foreach (var region in silent.Distinct(StringComparer.Ordinal))
            yield return $"Region {region} does not respond. The change waits until its nodes respond or count as "
                + "lost. If they count as lost, reads at every level miss the writes that the other regions have not "
                + "got, until those nodes return.";
        var down = map
            .Ranges.SelectMany(range => range.Nodes)
            .Distinct(StringComparer.Ordinal)
            .Where(node => !isUp(node) && !snapshot.IsGone(node) && !silent.Contains(snapshot.RegionOf(node)));
        foreach (var node in leaving.Count > 0 ? down : [])
            yield return $"Node {node} does not respond. The change waits until it responds or counts as lost.";
    }

    private static int Copies(KeyspaceMove move) => move.To.Count + move.NewReaders.Count;

    /// <returns>Null if the part stays as it is.</returns>
    private static KeyspaceMove? MoveOf(
        RegionRings rings,
        KeyspaceDescriptor keyspace,
        RangeDescriptor range,
        RuledRange part,
        string[] target,
        long? bytes
    )
    {
        var stays = PlacementPlanner.IsInRegions(rings, keyspace, part.Range.Replicas, target);
        var planned = new PlannedRange(range, stays ? [.. range.Nodes] : target, default);
        string[] readers =
        [
            .. part.Rule!.Readers.Where(region =>
                !part.Readers.Concat(planned.Target).Any(node => rings.RegionOf(node) == region)
            ),
        ];
        var move = new KeyspaceMove(range.Id.Value, part.Rule.Prefix, planned.From, planned.To, readers, Bytes: null);
        return stays && readers.Length == 0 ? null : move with { Bytes = bytes * Copies(move) };
    }

    /// <summary>
    /// A write goes to a region that holds its key, or to its leader. The leader waits for another region if the key
    /// must survive one.
    /// </summary>
    private static WriteCost[] CostsOf(RegionRings rings, KeyspaceDescriptor keyspace, string region)
    {
        WriteCost Cost(string prefix, Func<string, int> roundTrips) =>
            new(prefix, rings.DataRegions.ToDictionary(asked => asked, roundTrips, StringComparer.Ordinal));
        var regions = keyspace.Regions ?? new KeyspaceRegions { Home = region };
        return regions.Home is null
            ? [Cost("", asked => regions.Copies.Contains(asked, StringComparer.Ordinal) ? 0 : 1)]
            :
            [
                .. RegionRules
                    .AllRules(regions)
                    .Select(rule =>
                        Cost(rule.Prefix, asked =>
                            (asked == rule.Home ? 0 : 1) + (rule.Survive == Survival.Region ? 1 : 0)
                        )
                    ),
            ];
    }
}
