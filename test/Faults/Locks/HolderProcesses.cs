using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Locks;

/// <summary>Processes of <c>test/Tools/LockHolder</c>, by their names.</summary>
internal sealed class HolderProcesses(FaultCluster cluster, TimeSpan ttl) : IAsyncDisposable
{
    private readonly Dictionary<string, GrainDbProcess> _running = [];
    private int _started;

    public GrainDbProcess this[string name] => _running[name];

    /// <summary>Starts another one. They take turns in which node they ask first.</summary>
    public void Start()
    {
        var (name, first) = ($"holder{_started}", _started++ % cluster.Nodes.Count);
        var endpoints = cluster.Nodes.Skip(first).Concat(cluster.Nodes.Take(first)).Select(node => node.Url);
        _running[name] = GrainDbProcess.StartThrough(
            [Path.Combine(AppContext.BaseDirectory, "GrainDb.LockHolder")],
            AppContext.BaseDirectory,
            new Dictionary<string, string>(),
            $"{string.Join(',', endpoints)};PreferNearest=false",
            FaultCluster.Keyspace,
            name,
            ttl.ToString()
        );
    }

    /// <summary>SIGKILL; the process is gone when this returns.</summary>
    public ValueTask KillAsync(string name)
    {
        RequireAllRunning();
        _running.Remove(name, out var process);
        return process!.DisposeAsync();
    }

    public void RequireAllRunning()
    {
        foreach (var (name, process) in _running.Where(holder => holder.Value.HasExited))
            throw new InvalidOperationException($"{name} ended by itself: {process.Errors}");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _running.Values)
            await process.DisposeAsync();
    }
}
