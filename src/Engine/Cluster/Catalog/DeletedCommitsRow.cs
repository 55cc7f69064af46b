using System.Globalization;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// What is left of the transactions that deleted keyspaces have decided. Their outcomes went with the ranges, so nobody
/// may call a transaction aborted that could be among them. The row of <see cref="LostIdempotencyKeys"/> has the
/// same form, with the time of each deletion in place of the last commit.
/// </summary>
/// <remarks>
/// With the time of the deletion, deleting an unused keyspace would leave all open transactions of a lost node unknown.
/// </remarks>
/// <param name="Last">The last commit of each such keyspace, by its name.</param>
/// <param name="Unnamed">The last commit of the keyspaces for which there was no room; zero for none.</param>
internal sealed record DeletedCommitsRow(Dictionary<string, Timestamp> Last, Timestamp Unnamed)
{
    public const int MaxNames = 64;

    public static DeletedCommitsRow Empty { get; } = new([], Timestamp.Zero);

    public DeletedCommitsRow With(string keyspace, Timestamp lastCommit, int maxNames = MaxNames)
    {
        var last = new Dictionary<string, Timestamp>(Last, StringComparer.Ordinal)
        {
            [keyspace] = Timestamp.Later(lastCommit, Last.GetValueOrDefault(keyspace)),
        };
        var dropped = Timestamp.Zero;
        if (last.Count > maxNames)
            last.Remove(last.MinBy(entry => entry.Value).Key, out dropped);
        return new(last, Timestamp.Later(Unnamed, dropped));
    }

    /// <summary>Whether a deleted keyspace may have committed a transaction.</summary>
    /// <param name="began">When the transaction began. No commit lies below that.</param>
    /// <param name="mayUse">Whether the transaction may use a keyspace of this name.</param>
    public bool MayInclude(Timestamp began, Func<string, bool> mayUse) =>
        began <= Unnamed || Last.Any(entry => began <= entry.Value && mayUse(entry.Key));
}

/// <summary>
/// A <see cref="DeletedCommitsRow"/> that is spread over numbered rows with one name each, so that a deletion does not
/// write the names of all earlier ones again. The row without a number, which is all that 0.7.0 knows, counts too.
/// </summary>
/// <param name="key">The key of the row without a number.</param>
internal sealed class DeletedCommitsRows(string key)
{
    private readonly Dictionary<string, DeletedCommitsRow> _rows = new(StringComparer.Ordinal);

    /// <summary>Only while a view of the catalog is built.</summary>
    public void Add(StoredRow row) => _rows[row.Key] = row.As<DeletedCommitsRow>();

    /// <inheritdoc cref="DeletedCommitsRow.MayInclude"/>
    public bool MayInclude(Timestamp began, Func<string, bool> mayUse) =>
        _rows.Values.Any(row => row.MayInclude(began, mayUse));

    /// <summary>Returns the change that notes a deleted keyspace.</summary>
    /// <param name="view">The view that has these rows.</param>
    /// <param name="keyspace">The name of the keyspace.</param>
    /// <param name="lastCommit">Its last commit, or the time of its deletion.</param>
    public MetaChange Note(CatalogSnapshot view, string keyspace, Timestamp lastCommit)
    {
        if (!view.AllNodesKnow(NodeRow.FormatOf080))
            return MetaChange.Put(key, RowAt(key).With(keyspace, lastCommit));

        // The row that has this name, or else an unused one, or else the oldest.
        var chosen = Enumerable
            .Range(0, DeletedCommitsRow.MaxNames)
            .Select(number => string.Create(CultureInfo.InvariantCulture, $"{key}/{number}"))
            .OrderByDescending(each => RowAt(each).Last.ContainsKey(keyspace))
            .ThenBy(each => RowAt(each).Last.Values.FirstOrDefault())
            .First();
        return MetaChange.Put(chosen, RowAt(chosen).With(keyspace, lastCommit, maxNames: 1));
    }

    private DeletedCommitsRow RowAt(string rowKey) => _rows.GetValueOrDefault(rowKey, DeletedCommitsRow.Empty);
}
