using GrainDb.Engine.Wal;
using GrainDb.Grains;
using GrainDb.Grains.Node;

namespace GrainDb.Testing;

/// <summary>What <see cref="GrainDbCluster"/> starts.</summary>
internal sealed record ClusterPlan
{
    private const int MaxNodes = 9;

    /// <summary>The nodes' names, and their weights.</summary>
    public required IReadOnlyList<(string Name, double Weight)> Nodes { get; init; }

    /// <summary>The region of each node; empty for a cluster without regions.</summary>
    public IReadOnlyDictionary<string, string> Regions { get; init; } =
        new Dictionary<string, string>(StringComparer.Ordinal);

    public required string DataDirectory { get; init; }

    /// <summary>
    /// Whether the directory is deleted with the cluster. Nothing needs to reach the disk then: what a killed node
    /// wrote is in the memory of the machine.
    /// </summary>
    public bool IsTemporary { get; init; }

    /// <summary>False if nothing needs to reach the disk although the directory outlives the cluster.</summary>
    public bool Syncs { get; init; } = true;

    public StorageOptions Storage { get; init; } = new();

    public Network Network { get; init; } = new();

    /// <summary>Comes after everything else, so that it can replace it.</summary>
    public Action<string, ISiloBuilder> ConfigureNode { get; init; } = static (_, _) => { };

    public IReadOnlyList<TestSagaService> SagaServices { get; init; } = [];

    public TimeSpan? LongestSagaPause { get; init; }

    public bool ServesHttp { get; init; } = true;

    public required TimeSpan Patience { get; init; }

    /// <exception cref="ArgumentException">The options contradict themselves, or what is in the directory.</exception>
    public static ClusterPlan For(GrainDbClusterOptions options)
    {
        if (options.Nodes is < 1 or > MaxNodes)
            throw new ArgumentException(
                $"{nameof(options.Nodes)} is {options.Nodes}; it must be from 1 to {MaxNodes}",
                nameof(options)
            );
        if (options.Patience <= TimeSpan.Zero)
            throw new ArgumentException(
                $"{nameof(options.Patience)} is {options.Patience}; it must be longer than nothing",
                nameof(options)
            );
        if (options.Regions.Count * options.Nodes > MaxNodes)
            throw new ArgumentException(
                $"{options.Regions.Count} regions of {options.Nodes} nodes are more than {MaxNodes} nodes",
                nameof(options)
            );
        if (
            options.Regions.Any(region =>
                region.Length == 0
                || !region.All(char.IsAsciiLetterLower)
                || options.Regions.Count(other => other == region) > 1
            )
        )
            throw new ArgumentException(
                $"{nameof(options.Regions)} must be different names of lower-case letters",
                nameof(options)
            );

        RequireSagaOptions(options);
        var nodes = options
            .Regions.DefaultIfEmpty("node")
            .SelectMany(region =>
                Enumerable.Range(1, options.Nodes).Select(number => (Name: $"{region}{number}", Region: region))
            )
            .ToList();
        var storage = new StorageOptions
        {
            MemoryBudgetBytes = StorageOptions.DefaultBudgetOf(nodes.Count) / nodes.Count,
        };
        return new ClusterPlan
        {
            Nodes = [.. nodes.Select(node => (node.Name, 1.0))],
            Regions = nodes
                .Where(_ => options.Regions.Count > 0)
                .ToDictionary(node => node.Name, node => node.Region, StringComparer.Ordinal),
            DataDirectory = options.DataDirectory is { } given
                ? RequireSameSize(Path.GetFullPath(given), nodes.Count)
                : Directory.CreateTempSubdirectory("graindb-").FullName,
            IsTemporary = options.DataDirectory is null,
            Storage = storage,
            ConfigureNode = (_, silo) => options.ConfigureNode?.Invoke(silo),
            SagaServices = [.. options.SagaServices],
            LongestSagaPause = options.LongestSagaPause,
            Patience = options.Patience,
        };
    }

    private static void RequireSagaOptions(GrainDbClusterOptions options)
    {
        if (options.LongestSagaPause < TimeSpan.Zero)
            throw new ArgumentException(
                $"{nameof(options.LongestSagaPause)} is {options.LongestSagaPause}; it must not be negative",
                nameof(options)
            );
        foreach (var service in options.SagaServices)
        {
            var isTaken =
                GrainDbNode.BuiltInServices.Contains(service.Name, StringComparer.Ordinal)
                || options.SagaServices.Count(other => other.Name == service.Name) > 1;
            if ((isTaken ? "another service has this name" : service.Options.WhyNot()) is { } why)
                throw new ArgumentException($"the saga service '{service.Name}' is invalid: {why}", nameof(options));
        }
    }

    /// <summary>Fewer nodes would leave their ranges without replicas, and more would not find the database.</summary>
    private static string RequireSameSize(string directory, int nodes)
    {
        var known = PathStatus.IsDirectory(directory)
            ? Directory
                .GetDirectories(directory)
                .Count(node =>
                    Path.GetFileName(node).StartsWith("node", StringComparison.Ordinal)
                    || PathStatus.UnlessDenied(() => PathStatus.IsFile(Path.Combine(node, "node.json")))
                )
            : 0;
        return known == 0 || known == nodes
            ? directory
            : throw new ArgumentException(
                $"{directory} has the data of {known} nodes, and {nodes} are to start",
                nameof(nodes)
            );
    }
}
