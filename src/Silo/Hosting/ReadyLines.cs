using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Access;
using GrainDb.Membership.Files;
using GrainDb.Silo.Access;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Prints a line for each node when it becomes ready, once in the life of the process. The log says why a node is not
/// ready yet.
/// </summary>
internal sealed class ReadyLines(ServerOptions options, TextWriter output, TextWriter errors, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly HashSet<string> _announced = [];
    private bool _needsKey = true;
    private bool _hasListedAddresses;

    /// <summary>The node's files of the cluster's own membership; null with another one.</summary>
    public ClusterDirectory? Cluster { get; set; }

    /// <summary>
    /// Whether any node has been ready. Before that there are no clients, so there is nothing to drain.
    /// </summary>
    public bool HasAny
    {
        get
        {
            lock (_gate)
                return _announced.Count > 0;
        }
    }

    /// <summary>Completes when all nodes are ready. Then an embedded database lists its addresses.</summary>
    public async Task AnnounceAsync(IReadOnlyList<RunningNode> nodes, CancellationToken cancellationToken)
    {
        if (_needsKey && (options.RequiresKeys || options.NewAdminKey is not null || Cluster is not null))
            await ProvideAdminKeyAsync(nodes[0], cancellationToken);
        _needsKey = false;
        await Task.WhenAll(nodes.Select(node => AnnounceAsync(node, cancellationToken)));
        if (options is not EmbeddedOptions embedded || _hasListedAddresses)
            return;
        _hasListedAddresses = true;
        if (embedded.Regions.Count > 0)
            await ListRegionsAsync(nodes, cancellationToken);
        await errors.WriteLineAsync(
            $"""
              data       {options.DataDirectory}
              console    {nodes[0].Url}/console
              dashboard  {nodes[0].Url}/dashboard
              HTTP API   {nodes[0].Url}/docs
            """,
            CancellationToken.None
        );
    }

    private async Task ListRegionsAsync(IReadOnlyList<RunningNode> nodes, CancellationToken cancellationToken)
    {
        foreach (var node in nodes.DistinctBy(node => node.Region, StringComparer.Ordinal))
            await output.WriteLineAsync($"graindb region name={node.Region} http={node.Url}", CancellationToken.None);
        await output.FlushAsync(cancellationToken);
    }

    /// <summary>Runs before the ready lines, so that a script that waits for them finds the file.</summary>
    private async Task ProvideAdminKeyAsync(RunningNode node, CancellationToken cancellationToken)
    {
        await node.View.WaitUntilReadyAsync(cancellationToken).WaitAsync(cancellationToken);
        var file = new AdminKeyFile(
            node.Services.GetRequiredService<IApiKeyStore>(),
            node.Services.GetRequiredService<IAuditLog>(),
            node.Name,
            new NativeFileSystem().SyncDirectory,
            time
        );
        // Nodes can share a data directory.
        var directory =
            options is EmbeddedOptions ? options.DataDirectory : Path.Combine(options.DataDirectory, node.Name);
        if (Cluster?.FirstKey is { } first)
        {
            await file.StoreAsync(first, cancellationToken);
            Cluster.FirstKey = null;
        }

        if (options.NewAdminKey is { } path)
            await errors.WriteLineAsync(
                $"graindb: {await file.AddAsync(path, cancellationToken)}",
                CancellationToken.None
            );
        if (options.RequiresKeys && Cluster?.Origin?.Founder is not null)
            await errors.WriteLineAsync(
                "graindb: requests need an API key; `graindb init` wrote the first admin key",
                CancellationToken.None
            );
        else if (options.RequiresKeys)
        {
            var keyPath = Path.Combine(directory, AdminKeyFile.DefaultName);
            var notice = await file.EnsureFirstAsync(keyPath, cancellationToken);
            await errors.WriteLineAsync($"graindb: requests need an API key; {notice}", CancellationToken.None);
        }
    }

    private async Task AnnounceAsync(RunningNode node, CancellationToken cancellationToken)
    {
        await node.View.WaitUntilReadyAsync(cancellationToken).WaitAsync(cancellationToken);
        lock (_gate)
        {
            if (node.Topology.IsRemoved || !_announced.Add(node.Name))
                return;
        }

        await output.WriteLineAsync($"graindb ready node={node.Name} http={node.Url}", CancellationToken.None);
        await output.FlushAsync(cancellationToken);
    }
}
