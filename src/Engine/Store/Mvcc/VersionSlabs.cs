namespace GrainDb.Engine.Mvcc;

/// <summary>
/// The bytes of a store. Keys and values have separate pages. Searches read only keys, which are short and so stay
/// dense in the caches. And a page of overwritten values can be freed at once, because no keys hold it.
/// </summary>
internal sealed class VersionSlabs
{
    public const int FirstKeyPageBytes = 1024;

    public const int FirstValuePageBytes = 4 * 1024;

    public readonly SlabPages Keys = new(FirstKeyPageBytes);
    public readonly SlabPages Values = new(FirstValuePageBytes);

    /// <summary>The size of all pages.</summary>
    public long AllocatedBytes => Keys.AllocatedBytes + Values.AllocatedBytes;

    /// <summary>Whether a pass that moves live bytes is worth its cost.</summary>
    public bool EvacuationDue => Keys.EvacuationDue || Values.EvacuationDue;

    /// <summary>Whether any page is marked as sparse.</summary>
    public bool HasSparsePages => Keys.HasSparsePages || Values.HasSparsePages;

    /// <summary>Marks the pages whose live bytes must be moved.</summary>
    public void MarkSparsePages()
    {
        Keys.MarkSparsePages();
        Values.MarkSparsePages();
    }

    /// <summary>Ends a pass.</summary>
    public void ClearMarks()
    {
        Keys.ClearMarks();
        Values.ClearMarks();
    }
}
