using GrainDb.Engine.Membership;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Tests.Replication;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Membership;

public sealed class ReplicatedValueTests
{
    [Theory]
    [InlineData("node2", 500, "node3")]
    [InlineData("node3", 500, "node2")]
    [InlineData("node2 node3", 1500, "")]
    public void AStoppingLeaderNamesNoDeadFollower(string dead, int deadForMilliseconds, string transferee)
    {
        var group = new Group();
        group.Dead.UnionWith(dead.Split(' '));
        group.Pass(deadForMilliseconds);

        Assert.True(group.First.DisposeAsync().AsTask().IsCompletedSuccessfully);

        Assert.Equal(transferee, Assert.Single(group.Transferees));
    }

    [Theory]
    [InlineData("node1", true)]
    [InlineData("node1 node2", false)]
    [InlineData("node1 node2 node3", false)]
    public void ALeaderWithAFullDiskHandsOverOnlyIfAMajorityHasRoom(string full, bool handsOver)
    {
        var group = new Group();
        var leader = group.First.Leader!;
        var first = group.Await(leader.WriteAsync("first"u8.ToArray(), Timestamp.Zero));
        Assert.Null(first.Failure);
        foreach (var disk in full.Split(' ').Select(node => group.Disks[node]))
            disk.CapacityBytes = disk.UsedBytes;

        // The value fits no segment. So the followers, which never get it, have all records.
        Assert.NotNull(group.Await(leader.WriteAsync(new byte[512 << 10], first.Version)).Failure);
        group.Pass(5000);

        Assert.Equal((handsOver, handsOver), (leader.IsOver, group.Transferees.Count > 0));
        if (!handsOver)
            Assert.Equal(first.Version, group.Await(leader.ReadAsync()).Version);
    }

    /// <summary>Three idle voters, of which the first leads. A call to a dead one stays without an answer.</summary>
    private sealed class Group : IReplicaTransport
    {
        private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
        private readonly Queue<Action> _work = new();
        private readonly Dictionary<string, ReplicatedValue> _values;

        public Group()
        {
            var voters = ReplicaTrio.Configuration.Voters;
            _values = voters.ToDictionary(voter => voter.Node, Open);
            Pass(3000);
            _ = First.Leader!.ChangeVotersAsync(voters);
            Pass(3000);
            Assert.Equal(voters, First.Voters.Voters);
        }

        public ReplicatedValue First => _values["node1"];

        public HashSet<string> Dead { get; } = [];

        public HashSet<string> Transferees { get; } = [];

        public Dictionary<string, FaultyFileSystem> Disks { get; } = [];

        public T Await<T>(ValueTask<T> call)
        {
            var task = call.AsTask();
            Pass(200);
            Assert.True(task.IsCompletedSuccessfully);
            return task.Result;
        }

        public void Pass(int milliseconds)
        {
            for (var passed = 0; passed < milliseconds; passed += 50)
            {
                _time.Advance(TimeSpan.FromMilliseconds(50));
                First.Tick(isLeaderKnown: false);
                while (_work.TryDequeue(out var work))
                    work();
            }
        }

        public Task<PromiseAnswer?> PromiseAsync(ReplicaDescriptor to, PromiseRequest request) =>
            CallAsync(to, value => value.Promise(request));

        public Task<AppendAnswer?> AppendAsync(ReplicaDescriptor to, AppendRequest request) =>
            CallAsync(to, value => value.Append(request));

        public Task<FetchAnswer?> FetchAsync(ReplicaDescriptor to, FetchRequest request) =>
            CallAsync(to, value => value.Fetch(request));

        public Task<SnapshotAnswer?> SnapshotAsync(ReplicaDescriptor to, SnapshotChunk chunk) =>
            CallAsync(to, value => value.ReceiveSnapshot(chunk));

        public void Release(ReplicaDescriptor to, ReleaseNotice notice) => Transferees.Add(notice.Heir);

        private Task<T> CallAsync<T>(ReplicaDescriptor to, Func<ReplicatedValue, T> call) =>
            Dead.Contains(to.Node) ? new TaskCompletionSource<T>().Task : Task.FromResult(call(_values[to.Node]));

        private ReplicatedValue Open(ReplicaDescriptor replica)
        {
            var disk = Disks[replica.Node] = new FaultyFileSystem();
            disk.CreateDirectory("/group");
            return new(new(replica, "/group", replica.Node == "node1", Guid.NewGuid, _work.Enqueue, _time), disk, this);
        }
    }
}
