using GrainDb.Support.Processes;

namespace GrainDb.Providers.Tests.Upgrades;

/// <summary>A single node of the last release. Without its program the test is skipped.</summary>
internal sealed class ReleasedNode : ServerProcess
{
    private const string Variable = "GRAINDB_FAULTS_RELEASE";

    public string Connection => $"{Url};Timeout=60";

    /// <summary>SIGTERM. It ignores SIGINT if a script has started the tests in the background.</summary>
    protected override int EndSignal => 15;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Url => $"http://127.0.0.1:{Port}";

    public static async Task<ReleasedNode> StartAsync()
    {
        var program = Environment.GetEnvironmentVariable(Variable);
        Assert.SkipWhen(string.IsNullOrEmpty(program), $"only if {Variable} names the graindb of a release");
        var node = new ReleasedNode();
        try
        {
            using var http = new HttpClient();
            await node.StartAsync(
                () => http.GetStringAsync(new Uri($"{node.Url}/v1/keyspaces/default"), Token),
                program,
                "--nodes=1",
                $"--data={node.Directory["data"]}",
                $"--http={node.Url}"
            );
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }
}
