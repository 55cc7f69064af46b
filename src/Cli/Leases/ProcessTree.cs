using System.Globalization;

namespace GrainDb.Cli.Leases;

/// <summary>A process that runs.</summary>
/// <param name="Id">Its id, which a later process can get.</param>
/// <param name="Parent">Its parent's id, which changes when that ends.</param>
/// <param name="StartedAt">Tells it from a later process with its id.</param>
internal sealed record RunningProcess(int Id, int Parent, string StartedAt);

/// <summary>
/// Remembers the descendants of a process, because the system forgets their origin when their parent ends. It sees
/// them only on Linux.
/// </summary>
internal sealed class ProcessTree
{
    private Dictionary<int, RunningProcess> _noted = [];

    /// <summary>Notes new descendants, and returns all noted processes that still run.</summary>
    /// <param name="root">The id of the first process; null once it has ended.</param>
    public Dictionary<int, RunningProcess> Refresh(int? root)
    {
        var all = ListAll();
        var children = all.ToLookup(process => process.Parent);
        var found = new Queue<RunningProcess>(
            all.Where(process =>
                process.Id == root || _noted.GetValueOrDefault(process.Id)?.StartedAt == process.StartedAt
            )
        );
        _noted = [];
        while (found.TryDequeue(out var process))
        {
            if (!_noted.TryAdd(process.Id, process))
                continue;
            foreach (var child in children[process.Id])
                found.Enqueue(child);
        }

        if (root is { } id)
            _noted.TryAdd(id, new(id, Environment.ProcessId, StartedAt: ""));
        return _noted;
    }

    private static List<RunningProcess> ListAll() =>
        OperatingSystem.IsLinux() && Directory.Exists("/proc")
            ? [.. Directory.EnumerateDirectories("/proc").Select(Read).OfType<RunningProcess>()]
            : [];

    private static RunningProcess? Read(string folder)
    {
        if (!int.TryParse(Path.GetFileName(folder), NumberStyles.None, CultureInfo.InvariantCulture, out var id))
            return null;
        try
        {
            // The fields of proc_pid_stat(5) from the third on. The name before them can contain any character.
            var line = File.ReadAllText(Path.Combine(folder, "stat"));
            var fields = line[(line.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (fields.Length < 20)
                return null;
            var (state, parent, threads, startedAt) = (fields[0], fields[1], fields[17], fields[19]);
            var hasEnded = state is "Z" or "X" && threads is "0" or "1";
            return hasEnded ? null : new(id, int.Parse(parent, CultureInfo.InvariantCulture), startedAt);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // It has ended, or the system hides it.
            return null;
        }
    }
}
