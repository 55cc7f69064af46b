using GrainDb.Simulation.Clocks;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Clients;

/// <summary>A program outside the cluster. It never dies, and its calls share the faults of the network.</summary>
internal sealed class ClientProcess
{
    /// <summary>How much longer than its timeout a call may take.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(500);

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProcess _process;
    private readonly NodeClock _time;

    public ClientProcess(SimulatedCluster cluster, string name)
    {
        (_cluster, Random) = (cluster, cluster.World.NewRandom(name));
        _process = new(cluster.World, name, Random);
        _time = new(_process, new(), Random);
        cluster.Network.Attach(_process);
    }

    public string Name => _process.Name;

    public Random Random { get; }

    public TimeProvider Time => _time;

    /// <summary>A node that runs, as a load balancer would choose it. It may be paused or cut off.</summary>
    public string AnyNode() => Any([.. _cluster.Running.Select(node => node.Name).DefaultIfEmpty(_cluster.Names[0])]);

    public T Any<T>(T[] items) => items[Random.Next(items.Length)];

    public void Start(Func<Task> work) => _process.Start(work);

    public Task PauseAsync(TimeSpan time) => Task.Delay(time, _time);

    public Task PauseUpToAsync(double seconds) => PauseAsync(TimeSpan.FromSeconds(seconds * Random.NextDouble()));

    /// <summary>Returns null if no answer comes in time.</summary>
    public Task<T?> CallAsync<T>(string node, string what, TimeSpan timeout, Func<NodeProcess, ValueTask<T>> handle)
        where T : class =>
        _cluster.Network.CallAsync(
            _process,
            node,
            what,
            () => InTimeAsync(_cluster[node], what, timeout, handle),
            timeout + Margin,
            mayRepeat: false
        );

    /// <summary>A node that does not stand still answers within the timeout.</summary>
    private async ValueTask<T> InTimeAsync<T>(
        NodeProcess node,
        string what,
        TimeSpan timeout,
        Func<NodeProcess, ValueTask<T>> handle
    )
    {
        var began = _cluster.World.Now;
        var answer = await handle(node);
        var took = new TimeSpan(_cluster.World.Now - began);
        _cluster.Expect(
            took <= timeout + Margin || node.Process.PausedUntil > began,
            $"{what} takes {took} on {node.Name}, and its timeout is {timeout}"
        );
        return answer;
    }
}
