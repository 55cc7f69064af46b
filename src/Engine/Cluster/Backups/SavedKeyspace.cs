using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>One keyspace in a chain of backups: its newest part, and those that it continues.</summary>
internal sealed class SavedKeyspace
{
    private readonly List<(BackupFile File, BackupPart Part)> _parts;

    private SavedKeyspace(List<BackupFile> chain, BackupPart part)
    {
        _parts = [(chain[0], part)];
        while (_parts[^1].Part.IsIncremental)
        {
            var file = chain.ElementAtOrDefault(_parts.Count);
            var earlier = file?.Manifest.Parts.FirstOrDefault(other => other.Incarnation == part.Incarnation);
            _parts.Add(
                (
                    file!,
                    earlier ?? throw _parts[^1].File.Damaged("it continues a keyspace that the previous backup lacks")
                )
            );
        }
    }

    /// <summary>The newest part.</summary>
    public BackupPart Part => _parts[0].Part;

    /// <summary>All parts, the newest first.</summary>
    internal IReadOnlyList<(BackupFile File, BackupPart Part)> Parts => _parts;

    /// <summary>
    /// Returns the keyspaces of the first backup that was taken at or after a moment. Later backups have no more
    /// history of that moment, and may have less.
    /// </summary>
    /// <param name="chain">The backups, the newest first.</param>
    /// <param name="at">Not after the newest one.</param>
    public static IReadOnlyList<SavedKeyspace> At(IReadOnlyList<BackupFile> chain, Timestamp at)
    {
        var needed = chain.Skip(chain.Count(file => file.Manifest.Timestamp >= at) - 1).ToList();
        return [.. needed[0].Manifest.Parts.Select(part => new SavedKeyspace(needed, part))];
    }

    /// <summary>Reads all versions, block by block. Within one part they are ordered by range.</summary>
    /// <exception cref="InvalidDataException">A file is damaged.</exception>
    public IEnumerable<IReadOnlyList<MvccRow>> ReadBlocks() =>
        Enumerable
            .Reverse(_parts)
            .SelectMany(saved => saved.File.ReadBlocks(saved.Part))
            .Select(block => VersionBlock.Decode(block));
}
