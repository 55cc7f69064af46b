namespace GrainDb.Engine.Mvcc;

/// <summary>
/// A <see cref="VersionEntry"/> for a reader outside the owner's lock. It refers to the pages themselves, whose bytes
/// never change, because their numbers may be used again.
/// </summary>
internal struct TableRow
{
    public VersionEntry Entry;
    public byte[] KeyPage;
    public byte[] ValuePage;
    public ulong ExpiresAt;

    /// <summary>Whether the version before it in the table has the same key.</summary>
    public bool ContinuesKey;
}
