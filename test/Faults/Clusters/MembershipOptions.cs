namespace GrainDb.Faults.Clusters;

/// <summary>
/// How the nodes of a cluster find each other: on several hosts by the cluster's own membership, on loopback by a
/// directory. <c>GRAINDB_FAULTS_MEMBERSHIP</c> chooses <c>own</c> or <c>file</c> for all scenarios that leave it open.
/// </summary>
internal sealed class MembershipOptions(int nodes, INodeNetwork network, string workingDirectory)
{
    private readonly int[] _ports = [.. Enumerable.Range(0, nodes).Select(_ => network.TakePort())];

    public bool IsOwn { get; } =
        network is LoopbackNetwork { HasOwnMembership: { } isOwn } ? isOwn
        : Environment.GetEnvironmentVariable("GRAINDB_FAULTS_MEMBERSHIP") is { Length: > 0 } chosen ? chosen == "own"
        : network is NamespaceNetwork;

    private string TokenFile => Path.Combine(workingDirectory, "join.token");

    public IReadOnlyList<string> Of(int node) =>
        IsOwn
            ?
            [
                "--cluster-port",
                $"{(node <= nodes ? _ports[node - 1] : network.TakePort())}",
                "--join",
                string.Join(',', _ports.Select((port, index) => $"{network.AddressOf(index + 1)}:{port}")),
                "--token-file",
                TokenFile,
            ]
            :
            [
                "--membership",
                $"file:{Path.Combine(workingDirectory, "cluster")}",
                "--bootstrap",
                string.Join(',', Enumerable.Range(1, nodes).Select(number => $"node{number}")),
            ];

    public async Task InitAsync(ClusterNode first, CancellationToken cancellationToken)
    {
        if (!IsOwn)
            return;
        await using var init = GrainDbProcess.StartThrough(
            [first.Program],
            workingDirectory,
            first.Environment,
            "init",
            "--data",
            first.DataRoot
        );
        await init.EndsWellAsync(cancellationToken);
        File.Copy(Path.Combine(first.DataRoot, "join.token"), TokenFile);
    }
}
