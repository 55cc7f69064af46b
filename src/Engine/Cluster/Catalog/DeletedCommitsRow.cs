using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// What is left of the transactions that deleted keyspaces have decided. Their outcomes went with the ranges, so nobody
/// may call a transaction aborted that could be among them. The row of <see cref="LostIdempotencyKeys"/> has the
/// same form, with the time of each deletion in place of the last commit.
/// </summary>
/// <param name="Last">The last commit of each such keyspace, by its name.</param>
/// <param name="Unnamed">The last commit of the keyspaces for which there was no room; zero for none.</param>
internal sealed record DeletedCommitsRow(Dictionary<string, Timestamp> Last, Timestamp Unnamed)
{
    public const int MaxNames = 64;

    public DeletedCommitsRow With(string keyspace, Timestamp lastCommit)
    {
        var last = new Dictionary<string, Timestamp>(Last, StringComparer.Ordinal)
        {
            [keyspace] = Timestamp.Later(lastCommit, Last.GetValueOrDefault(keyspace)),
        };
        var dropped = Timestamp.Zero;
        if (last.Count > MaxNames)
            last.Remove(last.MinBy(entry => entry.Value).Key, out dropped);
        return new(last, Timestamp.Later(Unnamed, dropped));
    }

    /// <summary>Whether a deleted keyspace may have committed a transaction.</summary>
    /// <param name="began">When the transaction began. No commit lies below that.</param>
    /// <param name="mayUse">Whether the transaction may use a keyspace of this name.</param>
    public bool MayInclude(Timestamp began, Func<string, bool> mayUse) =>
        began <= Unnamed || Last.Any(entry => began <= entry.Value && mayUse(entry.Key));
}
