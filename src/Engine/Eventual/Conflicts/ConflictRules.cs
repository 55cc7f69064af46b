using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>Applies a keyspace's conflict policy when states are merged.</summary>
internal static class ConflictRules
{
    /// <summary>
    /// With <see cref="ConflictPolicy.LastWriterWins"/>, keeps only the sibling with the highest timestamp. Other
    /// policies change nothing. A write's timestamp is above all that it superseded. So the remaining sibling is the
    /// latest of all writes ever seen, in whatever order and however often states arrive.
    /// </summary>
    /// <param name="policy">The keyspace's policy.</param>
    /// <param name="set">The merged state.</param>
    /// <param name="losers">The removed siblings.</param>
    public static DottedSet Reduce(ConflictPolicy policy, DottedSet set, out IReadOnlyList<Sibling> losers)
    {
        losers = [];
        if (policy != ConflictPolicy.LastWriterWins || set.Siblings.Count < 2)
            return set;
        var winner = set.Siblings.MaxBy(sibling => (sibling.Timestamp, sibling.Dot))!;
        losers = [.. set.Siblings.Where(sibling => sibling != winner)];
        return set.Keep(sibling => sibling == winner);
    }

    /// <summary>Merges another replica's state and applies the policy.</summary>
    public static DottedSet Merge(
        ConflictPolicy policy,
        DottedSet ours,
        DottedSet theirs,
        out IReadOnlyList<Sibling> losers
    )
    {
        return Reduce(policy, ours.Merge(theirs), out losers);
    }

    /// <summary>
    /// Returns the conflicts that a merge has resolved in fields whose latest write wins. Readers see only the latest
    /// write from now on, so the others have lost, even if the field is never written again. Every replica that merges
    /// them records the conflict under the same name, the winner's.
    /// </summary>
    internal static IEnumerable<ConflictRecord> EndedFields(
        ConflictPolicy policy,
        ReadOnlyMemory<byte> key,
        DottedSet before,
        DottedSet after
    )
    {
        if (policy is not (ConflictPolicy.LastWriterWinsMap or ConflictPolicy.Register))
            return [];
        var (known, map) = (CrdtReading.Map(before), CrdtReading.Map(after));
        return map
            .Names.Where(name =>
                map.WritesOf(name).Count > 1 && map.WritesOf(name).Any(write => !known.Has(name, write.Dot))
            )
            .GroupBy(name => map.WinnerOf(name)!.Value.Dot)
            .Select(names => new ConflictRecord(
                key,
                ConflictResolution.Timestamp,
                names.Key,
                [.. names.SelectMany(name => LosersOf(map, name)).OrderBy(loser => loser.Dot)],
                map.WinnerOf(names.First())!.Value.Timestamp
            ));
    }

    internal static ConflictRecord Record(
        ReadOnlyMemory<byte> key,
        ConflictResolution resolution,
        Dot winner,
        IEnumerable<Sibling> losers,
        Timestamp at
    ) => new(key, resolution, winner, [.. losers.Select(LoserOf)], at);

    private static IEnumerable<ConflictLoser> LosersOf(DotMapState map, ReadOnlyMemory<byte> name)
    {
        var winner = map.WinnerOf(name)!.Value.Dot;
        return map.WritesOf(name)
            .Where(write => write.Dot != winner)
            .Select(write => new ConflictLoser(write.Dot, write.Timestamp, Deleted: false, name, "", write.Value));
    }

    private static ConflictLoser LoserOf(Sibling sibling)
    {
        var (contentType, value) = sibling.IsTombstone ? ("", default) : StoredValue.Read(sibling.Stored);
        return new(sibling.Dot, sibling.Timestamp, sibling.IsTombstone, default, contentType, value);
    }
}
