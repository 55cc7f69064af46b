using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Regions;

namespace GrainDb.Engine.Jobs.Failover;

/// <summary>
/// Chooses one timestamp for all ranges of a forced failover, and the reader from which each successor begins. A reader
/// is of no use if it ends before another range's oldest snapshot. The ranges do not depend on the timestamp that the
/// operator confirms: each of them must serve it. A damaged reader counts only if its range has no sound one.
/// </summary>
internal sealed class CutChoice
{
    private readonly ReaderSnapshots[][] _ranges;

    /// <param name="readers">The readers that answered, of all ranges.</param>
    public CutChoice(IReadOnlyCollection<ReaderSnapshots> readers)
    {
        var sound = readers.Where(reader => !reader.IsDamaged).Select(reader => reader.Range).ToHashSet();
        var usable = readers.Where(reader => !(reader.IsDamaged && sound.Contains(reader.Range))).ToList();
        var oldest = usable
            .GroupBy(reader => reader.Range)
            .Select(range => range.MaxBy(reader => reader.Newest)!.Oldest)
            .DefaultIfEmpty()
            .Max();
        _ranges =
        [
            .. usable
                .Where(reader => reader.Newest >= oldest)
                .GroupBy(reader => reader.Range)
                .OrderBy(range => range.Key.Value)
                .Select(range => range.ToArray()),
        ];
        Oldest = oldest;
        Newest = _ranges.Select(range => range.Max(reader => reader.Newest)).DefaultIfEmpty().Min();
        Known = readers.Select(reader => reader.Known).DefaultIfEmpty().Max();
    }

    /// <summary>The oldest timestamp at which all ranges can be cut.</summary>
    public Timestamp Oldest { get; }

    /// <summary>The newest timestamp at which all ranges can be cut; zero without readers.</summary>
    public Timestamp Newest { get; }

    /// <summary>The largest timestamp that a reader has heard of.</summary>
    public Timestamp Known { get; }

    /// <summary>
    /// Returns one reader for each range that has a useful one; null if one of these ranges cannot be cut at the
    /// timestamp.
    /// </summary>
    /// <param name="upTo">The timestamp.</param>
    /// <param name="isPreferred">
    /// Whether a node is in the new home, so that its successor need not cross regions.
    /// </param>
    public IReadOnlyList<ReaderSnapshots>? FindSources(Timestamp upTo, Func<string, bool> isPreferred)
    {
        var sources = _ranges
            .Select(range =>
                range
                    .Where(reader => reader.Oldest <= upTo && upTo <= reader.Newest)
                    .MaxBy(reader => (isPreferred(reader.Reader.Node), reader.Newest))
            )
            .OfType<ReaderSnapshots>()
            .ToList();
        return sources.Count == _ranges.Length ? sources : null;
    }
}
