namespace GrainDb.Silo.Tests.Processes;

/// <summary>Free ports for the process of one node.</summary>
internal sealed class Ports
{
    public string Url { get; } = $"http://127.0.0.1:{TestPorts.Take()}";

    public int Silo { get; } = TestPorts.Take();

    public int Gateway { get; } = TestPorts.Take();

    public int Cluster { get; } = TestPorts.Take();

    public string[] Of(string node) =>
        [
            "--node",
            node,
            "--http",
            Url,
            "--silo-port",
            $"{Silo}",
            "--gateway-port",
            $"{Gateway}",
            "--cluster-port",
            $"{Cluster}",
        ];
}
