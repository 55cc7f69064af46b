using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;
using GrainDb.Faults.Recording;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Scenarios;

/// <summary>A leader must not trust a lease that has ended while its clock stood still.</summary>
public sealed class SuspendedLeaderTests : IDisposable
{
    private const string Key = $"kv/{FaultCluster.Keyspace}/a";
    private const int Reads = 8;

    /// <summary>A signal takes a moment, and the clock must not go back.</summary>
    private static readonly TimeSpan SignalTime = TimeSpan.FromMilliseconds(50);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graindb-suspend");
    private readonly EventualCalls _calls = new(ClientPatience.Unhurried, Token);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _calls.Dispose();
        _directory.Delete(recursive: true);
    }

    [LongFact]
    public async Task A_leader_that_wakes_from_a_suspension_serves_no_old_value()
    {
        var library = Path.Combine(_directory.FullName, "suspend.so");
        var source = Path.Combine(AppContext.BaseDirectory, "Clusters", "suspend.c");
        var problem = Command.Try("gcc", "-shared", "-fPIC", "-O2", "-o", library, source);
        Assert.SkipWhen(problem is not null, $"gcc: {problem}");
        await using var cluster = await FaultCluster.StartAsync(FaultRun.Nodes, new LoopbackNetwork(), Preload, Token);
        var leader = await PutAsync(cluster, "old");

        leader.Pause();
        var suspended = Stopwatch.StartNew();
        await cluster.UntilAsync("another node leads", async () =>
            (await _calls.SendAsync(HttpMethod.Put, cluster.Others(leader)[0], Key, "new")).IsDone
        );
        var reads = Enumerable.Range(0, Reads).Select(_ => SendRead(leader)).ToList();
        SetSuspended(leader, suspended.Elapsed - SignalTime);
        leader.Resume();

        var answers = await Task.WhenAll(reads);
        Assert.DoesNotContain(answers, answer => answer.EndsWith("old", StringComparison.Ordinal));
        Assert.Contains(answers, answer => answer.EndsWith("new", StringComparison.Ordinal));

        void Preload(ClusterNode node)
        {
            SetSuspended(node, TimeSpan.Zero);
            node.Environment = new Dictionary<string, string>
            {
                ["LD_PRELOAD"] = library,
                ["SUSPENDED_FILE"] = FileOf(node),
            };
        }
    }

    [LongFact]
    public async Task A_leader_whose_clocks_may_freeze_serves_no_read_by_its_lease_alone()
    {
        var settings = new Dictionary<string, string> { ["GrainDb__ClocksMayFreeze"] = "true" };
        await using var cluster = await FaultCluster.StartAsync(
            FaultRun.Nodes,
            new LoopbackNetwork(),
            node => node.Environment = settings,
            Token
        );
        var leader = await PutAsync(cluster, "value");
        Assert.True((await _calls.SendAsync(HttpMethod.Post, leader, "txn", "{}")).IsDone);

        foreach (var follower in cluster.Others(leader))
            follower.Pause();
        var (read, begin) = (SendRead(leader), _calls.SendAsync(HttpMethod.Post, leader, "txn", "{}"));

        Assert.Contains("cannot confirm its clock", (await begin).Text, StringComparison.Ordinal);
        Assert.StartsWith("HTTP/1.1 503", await read, StringComparison.Ordinal);
    }

    /// <summary>The request lies in the node's socket when this returns, also if the node is stopped.</summary>
    private static Task<string> SendRead(ClusterNode node)
    {
        var url = new Uri(node.Url);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(url.Host, url.Port);
        socket.Send(Encoding.ASCII.GetBytes($"GET /v1/{Key} HTTP/1.0\r\nHost: {url.Authority}\r\n\r\n"));
        return ReadAnswerAsync();

        async Task<string> ReadAnswerAsync()
        {
            using var reader = new StreamReader(new NetworkStream(socket, ownsSocket: true));
            return await reader.ReadToEndAsync(Token).WaitAsync(Hanging.Limit, Token);
        }
    }

    /// <returns>The leader of the key, which has served it once, and so needs no time to compile the read.</returns>
    private async Task<ClusterNode> PutAsync(FaultCluster cluster, string value)
    {
        Assert.True((await _calls.SendAsync(HttpMethod.Put, cluster.Nodes[0], Key, value)).IsDone);
        var name = (await cluster.LookAsync(cluster.Nodes[0], Token))![0].Leader;
        var leader = cluster.Nodes.Single(node => node.Name == name);
        Assert.Equal(value, (await _calls.SendAsync(HttpMethod.Get, leader, Key)).Text);
        return leader;
    }

    private string FileOf(ClusterNode node) => Path.Combine(_directory.FullName, node.Name);

    private void SetSuspended(ClusterNode node, TimeSpan time)
    {
        using var file = File.OpenHandle(FileOf(node), FileMode.OpenOrCreate, FileAccess.Write);
        RandomAccess.Write(file, BitConverter.GetBytes((long)time.TotalNanoseconds), 0);
    }
}
