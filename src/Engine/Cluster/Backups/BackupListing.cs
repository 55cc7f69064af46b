using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>The backups of a store at one time, and their chains. Pure.</summary>
internal sealed class BackupListing
{
    private readonly Dictionary<BackupLink, Place> _places = [];

    public BackupListing(IEnumerable<BackupEntry> entries)
    {
        Entries = [.. entries.OrderBy(entry => entry.Timestamp)];
        foreach (var entry in Entries)
        {
            var previous = entry.Since is null ? null : _places.GetValueOrDefault(entry.Since);
            _places[entry.Link] = new(entry, previous, previous?.First ?? entry);
        }
    }

    /// <summary>Those whose manifests are sound, the oldest first.</summary>
    public IReadOnlyList<BackupEntry> Entries { get; }

    /// <summary>What is wrong with each file that has no sound manifest.</summary>
    public IReadOnlyList<string> Damaged { get; init; } = [];

    /// <summary>The names of those backups, in their order.</summary>
    public IReadOnlyList<string> DamagedNames { get; init; } = [];

    /// <summary>Why files could not be read. They may be sound, and continue any chain.</summary>
    public IReadOnlyList<string> Unread { get; init; } = [];

    /// <summary>The backups in an archive tier, the oldest first.</summary>
    public IReadOnlyList<ArchivedBackup> Archived { get; init; } = [];

    /// <summary>The oldest backup that the links reach: the full one, unless the chain is broken.</summary>
    public BackupEntry FirstOf(BackupEntry entry) => _places[entry.Link].First;

    public bool IsWhole(BackupEntry entry) => FirstOf(entry).Since is null;

    /// <summary>A backup and those that it continues, the newest first.</summary>
    public IEnumerable<BackupEntry> ChainOf(BackupEntry entry)
    {
        for (var place = _places[entry.Link]; place is not null; place = place.Previous)
            yield return place.Entry;
    }

    /// <summary>The times of which the backups have every moment, by database, the oldest first.</summary>
    public IEnumerable<BackupSpan> Spans()
    {
        var complete = Entries.Where(entry => IsWhole(entry) && entry.LeftOut.Count == 0);
        foreach (var backups in complete.GroupBy(entry => entry.DatabaseName, StringComparer.Ordinal))
        {
            var spans = new List<(Timestamp From, Timestamp To)>();
            foreach (var span in MomentsOf(backups).OrderBy(span => span.From))
            {
                if (spans is [.., var last] && span.From <= last.To)
                    spans[^1] = (last.From, Timestamp.Later(last.To, span.To));
                else
                    spans.Add(span);
            }

            foreach (var (from, to) in spans)
                yield return new(backups.Key, from.ToTime(), to.ToTime());
        }
    }

    /// <summary>The keyspaces that were deleted, each with the last backup that has it, the newest first.</summary>
    public IEnumerable<DeletedKeyspace> DeletedKeyspaces()
    {
        foreach (var database in Entries.GroupBy(entry => entry.Database))
        {
            var (seen, later) = (new HashSet<(string, Timestamp)>(), new List<BackupEntry>());
            foreach (var entry in database.Reverse())
            {
                foreach (var (name, createdAt) in entry.Keyspaces.Zip(entry.KeyspacesCreatedAt))
                {
                    if (
                        seen.Add((name, createdAt))
                        && !name.StartsWith("system.", StringComparison.Ordinal)
                        && (entry.Deleted.Contains(name) || later.Exists(other => !other.LeftOut.Contains(name)))
                    )
                        yield return new(
                            entry.DatabaseName,
                            name,
                            createdAt.ToTime(),
                            entry.Name,
                            entry.Timestamp.ToTime()
                        );
                }

                later.Add(entry);
            }
        }
    }

    /// <summary>No backup has the last moments of a keyspace that has vanished between two of them.</summary>
    private static IEnumerable<(Timestamp From, Timestamp To)> MomentsOf(IEnumerable<BackupEntry> backups)
    {
        var (vanishedAt, expected) = (Timestamp.Zero, Enumerable.Empty<string>());
        foreach (var entry in backups)
        {
            if (expected.Except(entry.Keyspaces, StringComparer.Ordinal).Any())
                vanishedAt = entry.Timestamp;
            expected = entry.Keyspaces.Except(entry.Deleted, StringComparer.Ordinal);
            yield return (Timestamp.Later(entry.HistoryFrom, vanishedAt), entry.Timestamp);
        }
    }

    private sealed record Place(BackupEntry Entry, Place? Previous, BackupEntry First);
}
