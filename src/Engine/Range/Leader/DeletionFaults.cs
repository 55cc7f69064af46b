namespace GrainDb.Engine.Ranges;

/// <summary>Deliberate errors of the deletion of an interval. See <c>DeliberateError</c>.</summary>
internal static class DeletionFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A step counts the keys of its walk, whatever has happened to them since.
        CountsWalk = new(),
        // A key that comes back after a large deletion keeps the entries of its earlier values in an index.
        RevivedKeepsStale = new(),
        // The sweep of an index ends with its first page.
        SweepsOnePage = new(),
        // An indexer that passes a deletion takes the keys for unchanged.
        PassIsNoChange = new(),
        // A step that ends with its range takes that for the end of the interval.
        EndsWithRange = new();
}
