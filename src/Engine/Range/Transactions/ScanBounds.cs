using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Transactions;

/// <summary>The routing keys that a scan has left to read.</summary>
internal static class ScanBounds
{
    /// <summary>
    /// Returns the inclusive start and the exclusive end. The resume key comes from a client, so it can only narrow the
    /// bounds of the query.
    /// </summary>
    public static (byte[] Start, byte[]? End) Of(ScanQuery query, KeyspacePartitioning partitioning)
    {
        var hashed = partitioning == KeyspacePartitioning.Hash;
        var start = hashed ? [] : query.Start.ToArray();
        var end = hashed ? null : query.End?.ToArray();
        if (query.ResumeKey is not { } resume)
            return (start, end);
        if (query.Reverse)
            return (start, end is null || resume.AsSpan().SequenceCompareTo(end) < 0 ? resume : end);
        return (resume.AsSpan().SequenceCompareTo(start) > 0 ? resume : start, end);
    }
}
