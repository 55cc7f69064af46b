namespace GrainDb.Interfaces.Queries;

/// <summary>What a range tells of its matches in place of rows: a position of an order, or a group.</summary>
/// <param name="SortKey">The position, or the value of the group.</param>
[GenerateSerializer, Immutable, Alias("graindb.digest-row")]
public sealed record DigestRow([property: Id(0)] byte[] SortKey)
{
    /// <summary>Of a position: the length of the user's key, with which it ends.</summary>
    [Id(1)]
    public int KeyLength { get; init; }

    /// <summary>Of a group.</summary>
    [Id(2)]
    public Totals Totals { get; init; }
}

/// <summary>The figures of a group.</summary>
/// <param name="Count">Its rows.</param>
/// <param name="Sum">The sum of their numbers.</param>
/// <param name="Skipped">The rows without a number that a decimal can hold.</param>
[GenerateSerializer, Immutable, Alias("graindb.totals")]
public readonly record struct Totals(
    [property: Id(0)] int Count,
    [property: Id(1)] decimal Sum,
    [property: Id(2)] int Skipped
);

/// <summary>The part of an order that a page wants.</summary>
/// <param name="Fields">A valid order as JSON.</param>
/// <param name="From">Its first position; null for the beginning.</param>
/// <param name="Count">The number of positions.</param>
[GenerateSerializer, Immutable, Alias("graindb.order-window")]
public sealed record OrderWindow(
    [property: Id(0)] byte[] Fields,
    [property: Id(1)] byte[]? From,
    [property: Id(2)] int Count
);
