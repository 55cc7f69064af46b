using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Backups;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Backups;

/// <summary>
/// Checks each deletion of a backup, and that every other backup that has succeeded stays whole. Pruning may delete no
/// backup that another one continues, none of an operator, and none that the node with the longest <c>--backup-keep</c>
/// would keep.
/// </summary>
internal sealed class StoreChecks(SimulatedCluster cluster, FileServer server)
{
    private readonly Dictionary<string, BackupEntry> _entries = [];
    private readonly HashSet<string> _pruned = [];
    private readonly HashSet<string> _saved = [];
    private DateTimeOffset? _shortenedAt;
    private TimeSpan _formerKeep;

    public int Pruned => _pruned.Count;

    public int Saved => _saved.Count;

    private TimeSpan LongestKeep =>
        cluster.Machines.Where(each => each.Settings.BackupEvery is not null).Max(each => each.Settings.BackupKeep);

    /// <summary>Call it before all nodes get a shorter keep. The former one must hold for another day.</summary>
    public void OnShortening() =>
        (_formerKeep, _shortenedAt) = (LongestKeep, cluster.Machines[0].Program.Time.GetUtcNow());

    /// <summary>A node is about to delete a file.</summary>
    public void OnDeleting(Machine node, string path)
    {
        if (BackupDirectory.NameOf(Path.GetFileName(path)) is not { } name || !server.FileExists(path))
            return;
        var directory = node.Settings.BackupDirectory!;
        var all = List(directory);
        var deleted = all.Single(entry => entry.Name == name);
        var now = node.Program.Time.GetUtcNow() + Profile.MaxClockOffset;
        var keep = now - _shortenedAt < BackupInventory.NoticeTime ? _formerKeep : LongestKeep;
        var keptFrom = now - keep;
        node.Trace($"prunes {path}");
        _pruned.Add(path);

        cluster.Expect(deleted.IsScheduled, $"{node.Name} prunes {name}, which an operator has taken");
        cluster.Expect(
            all.TrueForAll(entry => entry.Since != deleted.Link),
            $"{node.Name} prunes {name}, which another backup continues"
        );
        cluster.Expect(
            all.Exists(full => full.Since is null && full.Timestamp > deleted.Timestamp && IsOld(full)),
            $"{node.Name} prunes {name}, although no later full backup is older than the longest keep of {keep}"
        );

        bool IsOld(BackupEntry entry) => entry.Timestamp.ToTime() < keptFrom;
    }

    /// <summary>The catalog has a new version.</summary>
    public void OnCatalog(CatalogSnapshot view)
    {
        foreach (var job in view.BackupJobs.Select(row => row.Job))
        {
            if (job is not { Kind: BackupJobKind.Backup, State: BackupJobState.Done })
                continue;
            var path = PathOf(cluster.MachineOf(job.Node).Settings.BackupDirectory!, job.Backup);
            if (_saved.Add(path))
                CheckWhole(path);
        }
    }

    /// <summary>Call it after a power loss of the file server.</summary>
    public void CheckAllWhole()
    {
        foreach (var path in _saved)
            CheckWhole(path);
    }

    private static string PathOf(string directory, string name) =>
        Path.Combine(directory, name + BackupDirectory.Extension);

    private void CheckWhole(string path)
    {
        if (_pruned.Contains(path))
            return;
        for (var next = path; next is not null && !cluster.HasFailed; )
        {
            cluster.Expect(server.FileExists(next), $"backup {path} has succeeded, and {next} is missing");
            next = !cluster.HasFailed && Read(next).Since is { } since ? PathOf(DirectoryOf(path), since.Name) : null;
        }
    }

    private static string DirectoryOf(string path) => Path.GetDirectoryName(path)!;

    private List<BackupEntry> List(string directory) =>
        [.. new BackupDirectory(server, directory).Names().Select(name => Read(PathOf(directory, name)))];

    /// <summary>No name is used twice in a run, so each manifest is read once.</summary>
    private BackupEntry Read(string path) =>
        _entries.GetValueOrDefault(path)
        ?? (
            _entries[path] = BackupEntry.Of(
                new BackupDirectory(server, DirectoryOf(path)).Open(Path.GetFileNameWithoutExtension(path))
            )
        );
}
