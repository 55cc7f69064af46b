namespace GrainDb.Faults.Clusters;

/// <summary>All nodes on 127.0.0.1.</summary>
internal sealed class LoopbackNetwork : INodeNetwork
{
    /// <summary>Set by a scenario that needs one kind of membership.</summary>
    public bool? HasOwnMembership { get; init; }

    public IReadOnlyList<string> Options => [];

    public string AddressOf(int node) => "127.0.0.1";

    public IReadOnlyList<string> LauncherOf(int node) => [];

    public int TakePort() => TestPorts.Take();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
