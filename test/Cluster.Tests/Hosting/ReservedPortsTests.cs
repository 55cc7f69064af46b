namespace GrainDb.Cluster.Tests.Hosting;

public sealed class ReservedPortsTests
{
    /// <summary>So many that ports drawn without a reservation would nearly always meet.</summary>
    private const int Ports = 200;

    [Fact]
    public void Two_clusters_never_get_the_same_port()
    {
        using ReservedPorts one = new(),
            other = new();

        var taken = Enumerable.Range(0, Ports).SelectMany(_ => new[] { one.Take(), other.Take() }).ToList();

        Assert.Distinct(taken);
    }
}
