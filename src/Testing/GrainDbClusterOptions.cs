namespace GrainDb.Testing;

/// <summary>What a <see cref="GrainDbCluster"/> consists of.</summary>
public sealed class GrainDbClusterOptions
{
    /// <summary>
    /// Number of nodes, from 1 to 9. Keys have three replicas, or one on each node where there are fewer.
    /// </summary>
    public int Nodes { get; init; } = 3;

    /// <summary>
    /// The names of regions, of lower-case letters. Each is an Orleans cluster of its own, with <see cref="Nodes"/>
    /// nodes; together they have at most 9. The keyspace <c>default</c> is at home in the first. None by default.
    /// </summary>
    public IReadOnlyList<string> Regions { get; init; } = [];

    /// <summary>
    /// Where the nodes keep their data, each in a directory of its name. The data stays, and a later cluster with as
    /// many nodes continues with it. Null, the default, means a temporary directory, which is deleted with the cluster.
    /// </summary>
    public string? DataDirectory { get; init; }

    /// <summary>
    /// Adds to each node what your test needs there: your grains' services, logging, or your application's own call of
    /// <c>AddGrainDb</c>. It is called at every start of a node.
    /// </summary>
    /// <remarks>
    /// It may call <c>AddGrainDb</c> once. The cluster sets <c>Node</c>, <c>DataDirectory</c>, <c>Bootstrap</c>,
    /// <c>HttpPort</c> and the region, so yours are ignored, and may be missing. The other settings are yours.
    /// <c>MemoryBudgetBytes</c> begins as this node's share of the process. <c>OnLost</c> is called when the other
    /// nodes declare this one dead, and not when it is killed. If your settings have a service with the name of a
    /// <c>TestSagaService</c>, it keeps them, and only its calls are redirected.
    /// </remarks>
    public Action<ISiloBuilder>? ConfigureNode { get; init; }

    /// <summary>The HTTP services that sagas can call. None by default.</summary>
    public IReadOnlyList<TestSagaService> SagaServices { get; init; } = [];

    /// <summary>
    /// Shortens each pause between the attempts of a saga's step to this, also one that <c>Retry-After</c> asks for.
    /// With zero, a failing step uses up its attempts at once. Null, the default, keeps the real pauses.
    /// </summary>
    public TimeSpan? LongestSagaPause { get; init; }

    /// <summary>
    /// How long a call waits for the nodes before it fails with a <see cref="TimeoutException"/>. A minute by default:
    /// a busy machine takes its time.
    /// </summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromMinutes(1);
}
