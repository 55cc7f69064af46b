using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Interfaces.Ranges;

/// <summary>Asks for a page of a range's versions, by key and then newest first.</summary>
/// <param name="Key">The routing key at which the page begins.</param>
/// <param name="Version">The newest version of this key that the page may have.</param>
/// <param name="After">
/// The page has the versions above this timestamp, or above the GC threshold if that is higher.
/// </param>
/// <param name="UpTo">The snapshot. The page has no version above it.</param>
/// <param name="ChangesOnly">False: the page also has the value that each key had at the lower bound.</param>
/// <param name="Generation">Generation of the descriptor by which the request was routed.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-export")]
public sealed record RangeExport(
    [property: Id(0)] byte[] Key,
    [property: Id(1)] Timestamp Version,
    [property: Id(2)] Timestamp After,
    [property: Id(3)] Timestamp UpTo,
    [property: Id(4)] bool ChangesOnly,
    [property: Id(5)] long Generation
);

/// <summary>Answer to <see cref="RangeExport"/>.</summary>
[GenerateSerializer, Immutable, Alias("graindb.export-page")]
public sealed record ExportPage : IFailable<ExportPage>
{
    /// <inheritdoc/>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>The encoded versions. A page can be empty although more follow.</summary>
    [Id(1)]
    public ReadOnlyMemory<byte> Versions { get; init; }

    /// <summary>
    /// The key at which the next page begins, perhaps in the next range; null at the end of the keyspace.
    /// </summary>
    [Id(2)]
    public byte[]? NextKey { get; init; }

    /// <summary>The version at which the next page begins.</summary>
    [Id(3)]
    public Timestamp NextVersion { get; init; }

    /// <summary>The range's GC threshold when the page was read.</summary>
    [Id(4)]
    public Timestamp GcThreshold { get; init; }

    /// <inheritdoc/>
    public static ExportPage Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>Versions for a range that is being restored. They keep their timestamps.</summary>
/// <param name="Versions">The encoded versions.</param>
/// <param name="GcThreshold">
/// Zero while more follow. Any other value becomes the range's threshold, and ends its import for good.
/// </param>
/// <param name="Generation">Generation of the descriptor by which the request was routed.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-import")]
public sealed record RangeImport(
    [property: Id(0)] ReadOnlyMemory<byte> Versions,
    [property: Id(1)] Timestamp GcThreshold,
    [property: Id(2)] long Generation
);
