using GrainDb.Engine.State;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Simulation.Cluster;

/// <summary>A split that is noted, and not over.</summary>
/// <param name="Old">The range that is divided.</param>
/// <param name="Generation">The generation that it will have.</param>
/// <param name="Key">The first key of the new range.</param>
/// <param name="Right">The new range.</param>
/// <param name="Voters">The new range's voters.</param>
internal sealed record SplitNote(
    SimulatedRange Old,
    long Generation,
    byte[] Key,
    SimulatedRange Right,
    RangeConfiguration Voters
)
{
    /// <summary>Whether the catalog has changed the descriptors.</summary>
    public bool IsMade { get; set; }
}

/// <summary>
/// Which ranges there are; in the product this is the catalog. It follows what the ranges decided. Nodes and clients
/// hear of its changes late, and in any order with everything else.
/// </summary>
internal sealed class Catalog
{
    private static readonly TimeSpan LatestNews = TimeSpan.FromSeconds(2);

    private readonly SimulatedCluster _cluster;
    private readonly Random _random;
    private readonly List<SimulatedRange> _ranges;
    private readonly List<SimulatedRange> _known;
    private readonly List<SplitNote> _notes = [];

    public Catalog(SimulatedCluster cluster, IEnumerable<SimulatedRange> ranges)
    {
        _cluster = cluster;
        _random = cluster.World.NewRandom("catalog");
        _ranges = [.. ranges];
        _known = [.. _ranges];
        Map = Draw();
    }

    /// <summary>The ranges as they are now.</summary>
    public RangeMap Map { get; private set; }

    /// <summary>Ranges that hold keys, in the order in which they appeared.</summary>
    public IReadOnlyList<SimulatedRange> Ranges => _ranges;

    /// <summary>The same with those that are not there yet, or never were.</summary>
    public IReadOnlyList<SimulatedRange> Known => _known;

    /// <summary>Splits that are not over.</summary>
    public IReadOnlyList<SplitNote> Notes => _notes;

    /// <summary>Splits that happened.</summary>
    public int Splits { get; private set; }

    /// <summary>The split of a range that has not happened yet, as far as the catalog knows.</summary>
    public SplitNote? PlannedFor(SimulatedRange range) => _notes.Find(note => note.Old == range && !note.IsMade);

    /// <summary>Notes a split that is wanted.</summary>
    /// <param name="range">The range.</param>
    /// <param name="key">The first key of the new range.</param>
    /// <param name="voters">The new range's voters.</param>
    public SplitNote Note(SimulatedRange range, byte[] key, RangeConfiguration voters)
    {
        var right = new SimulatedRange(_cluster, _known.Count, key, range.Descriptor.End);
        var note = new SplitNote(range, range.Descriptor.Generation + 1, key, right, voters);
        _known.Add(right);
        _notes.Add(note);
        Publish();
        return note;
    }

    /// <summary>Gives up a split that has not happened and never will.</summary>
    public void Drop(SplitNote note)
    {
        _notes.Remove(note);
        Publish();
    }

    /// <summary>
    /// Somebody saw that a range is split: its record is committed. Changes both descriptors in one step. Repetitions
    /// do nothing.
    /// </summary>
    public void OnSplit(SimulatedRange range, RangeBound bound)
    {
        if (range.Descriptor.Generation >= bound.Generation)
            return;
        if (
            PlannedFor(range) is not { } note
            || note.Generation != bound.Generation
            || !bound.End.Span.SequenceEqual(note.Key)
        )
        {
            _cluster.World.Fail(
                $"range {range.Descriptor.Id} ends at {Convert.ToHexString(bound.End.Span)} with "
                    + $"generation {bound.Generation}, and nobody had noted that"
            );
            return;
        }

        note.IsMade = true;
        Splits++;
        range.EndAt(note.Key, note.Generation);
        _ranges.Add(note.Right);
        Publish();
        note.Right.Start(new Director(_cluster, note.Right));
    }

    /// <summary>A range has a leader whose first record is committed.</summary>
    public void OnLed(SimulatedRange range)
    {
        if (_notes.RemoveAll(note => note.IsMade && note.Right == range) > 0)
            Publish();
    }

    private void Publish()
    {
        Map = Draw();
        var news = Map;
        foreach (var node in _cluster.Nodes)
        {
            var latest = _cluster.AreThingsBreaking && _random.Next(4) == 0 ? LatestNews : LatestNews / 40;
            _cluster.World.Schedule(latest * _random.NextDouble(), owner: null, () => node.Hear(news));
        }
    }

    private RangeMap Draw() =>
        new(
            (Map?.Version ?? 0) + 1,
            [
                .. _ranges
                    .Select(range => new MappedRange(range, range.Descriptor))
                    .OrderBy(
                        one => one.Descriptor.Start,
                        Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right))
                    ),
            ],
            [.. _notes.Select(note => note.Right.Descriptor.Id)]
        );
}
