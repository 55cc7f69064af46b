namespace GrainDb.Interfaces.Changes;

/// <summary>
/// Asks for the entries of an index that come and go between <see cref="RangeChanges.After"/> and
/// <see cref="RangeChanges.AtLeast"/>, in place of the changes. Only when all nodes know 0.8.0.
/// </summary>
/// <param name="Fields">Those of the index, as JSON.</param>
/// <param name="Suffix">The index has only the keys that end so.</param>
/// <param name="Set">Which entries the keys have: 0 narrow ones, 1 wide ones, 2 lenient ones too.</param>
/// <param name="MaxBytes">The page ends with the key at which the computed entries reach this size.</param>
[GenerateSerializer, Immutable, Alias("graindb.wanted-difference")]
public sealed record WantedDifference(
    [property: Id(0)] string Fields,
    [property: Id(1)] byte[] Suffix,
    [property: Id(2)] int Set,
    [property: Id(3)] int MaxBytes
)
{
    /// <summary>Whether the keys have no entries yet, so that it is the difference from nothing.</summary>
    [Id(4)]
    public bool IsOfBuild { get; init; }

    /// <summary>Whether the range may leave out a large deletion (<see cref="DifferencePage.Passed"/>).</summary>
    [Id(5)]
    public bool MayPass { get; init; }

    /// <summary>
    /// Where deleted keys may still have entries; null for nowhere. A key that comes back loses those first.
    /// </summary>
    [Id(6)]
    public StaleKeys? Stale { get; init; }

    /// <summary>Whether it asks for the deletion of all entries of <see cref="Stale"/>, at one snapshot.</summary>
    [Id(7)]
    public bool IsOfSweep { get; init; }
}

/// <summary>Answer to <see cref="WantedDifference"/>, for the first keys of the interval.</summary>
/// <param name="Entries">Sorted, and packed as docs/formats/indexes.md says. Nobody changes the array.</param>
/// <param name="Keys">The keys that were written or have expired, even if their entries stay. For a build, all.</param>
/// <param name="NextKey">The routing key at which the interval goes on, perhaps in another range; null if none.</param>
[GenerateSerializer, Immutable, Alias("graindb.difference-page")]
public sealed record DifferencePage(
    [property: Id(0)] byte[] Entries,
    [property: Id(1)] int Keys,
    [property: Id(2)] byte[]? NextKey
)
{
    /// <summary>Where the page may have left out deleted keys, which so keep their entries; null for nowhere.</summary>
    [Id(3)]
    public StaleKeys? Passed { get; init; }
}
