using System.Text;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Disks;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>
/// Three replicas of one range on simulated disks, in one thread. Messages arrive at once unless a test cuts a link;
/// disk work and time move when the test says so.
/// </summary>
internal sealed class ReplicaTrio
{
    private readonly Queue<Action> _work = new();
    private readonly List<RangeLeader> _leaders = [];
    private readonly HashSet<(string From, string To)> _cut = [];
    private readonly Dictionary<string, LeaseMemory> _leases = [];
    private readonly RangeId _range;
    private readonly bool _isUnfilled;
    private readonly int _checkpointBlockBytes;
    private byte _nonce;

    /// <param name="options">Null for the defaults.</param>
    /// <param name="checkpointBlockBytes">The usual size of the blocks of snapshots.</param>
    public ReplicaTrio(ReplicationOptions? options = null, int checkpointBlockBytes = 256 << 10)
        : this(
            Descriptor.Id,
            isUnfilled: false,
            new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero)),
            options,
            checkpointBlockBytes
        ) { }

    private ReplicaTrio(
        RangeId range,
        bool isUnfilled,
        FakeTimeProvider time,
        ReplicationOptions? options,
        int checkpointBlockBytes
    )
    {
        (_range, _isUnfilled, Time, _checkpointBlockBytes) = (range, isUnfilled, time, checkpointBlockBytes);
        Options = options ?? ReplicationOptions.Default;
        foreach (var name in (string[])["node1", "node2", "node3"])
            Add(name);
    }

    public static RangeDescriptor Descriptor => RangeRig.Descriptor;

    public static RangeConfiguration Configuration { get; } = new([IdOf("node1"), IdOf("node2"), IdOf("node3")], []);

    public ReplicationOptions Options { get; }

    public FakeTimeProvider Time { get; }

    public Dictionary<string, FaultyFileSystem> Disks { get; } = [];

    public Dictionary<string, ReplicaAcceptor> Replicas { get; } = [];

    public static ReplicaDescriptor IdOf(string node) =>
        new(node, new Guid(0, 0, 0, [0, 0, 0, 0, 0, 0, 0, (byte)node[^1]]));

    public static RangeReplicaOptions OptionsOf(string node) =>
        new(
            Descriptor.Id,
            IdOf(node).Id,
            "/range",
            WalOptions.Default with
            {
                FirstSegmentBytes = 4096,
                MaxSegmentBytes = 8192,
            },
            GroupCommitOptions.Default,
            Configuration
        );

    /// <summary>The replicas of a range that is to be split off this one, on the same nodes.</summary>
    public ReplicaTrio Unfilled(RangeId range) => new(range, isUnfilled: true, Time, Options, _checkpointBlockBytes);

    /// <summary>Gives a node an empty replica. Only the first three nodes vote at first.</summary>
    public ReplicaDescriptor Add(string node)
    {
        var disk = Disks[node] = new FaultyFileSystem();
        disk.CreateDirectory("/range");
        disk.SyncDirectory("/");
        Open(node);
        return IdOf(node);
    }

    /// <summary>Opens what is on the node's disk, as after a restart; its state stays there.</summary>
    public void Open(string node)
    {
        _leases[node] = new LeaseMemory(Time, Time.GetTimestamp());
        OpenInProcess(node);
    }

    /// <summary>Closes the replica and opens it again, in the same process.</summary>
    public void OpenAgain(string node)
    {
        Replicas[node].Dispose();
        OpenInProcess(node);
    }

    private void OpenInProcess(string node) =>
        Replicas[node] = new ReplicaAcceptor(
            RangeReplica.OpenUnloaded(
                OptionsOf(node) with
                {
                    Range = _range,
                    IsUnfilled = _isUnfilled,
                    Memory = new MemoryGuard(node, long.MaxValue),
                    CheckpointBlockBytes = _checkpointBlockBytes,
                    Runs = new(MemoryGuard.Unlimited, _work.Enqueue),
                },
                Disks[node],
                new HybridLogicalClock(Time, HybridLogicalClock.DefaultMaxOffset)
            ),
            Options,
            Time,
            _leases[node]
        );

    /// <summary>The node's process ends; nobody reaches it until another one opens what is on its disk.</summary>
    public void Kill(string node)
    {
        _leaders.RemoveAll(leader => leader.Candidate.Node == node);
        Replicas[node].Dispose();
        Isolate(node);
    }

    /// <summary>All processes are killed; others open what is on their disks.</summary>
    public void RestartAll()
    {
        RestartAllUnloaded();
        foreach (var replica in Replicas.Values)
            replica.Load();
    }

    /// <summary>The same, and nobody has loaded any state yet.</summary>
    public void RestartAllUnloaded()
    {
        _leaders.Clear();
        _work.Clear();
        foreach (var (node, replica) in Replicas.ToList())
        {
            replica.Dispose();
            Open(node);
        }
    }

    /// <summary>How long every fetch takes.</summary>
    public TimeSpan FetchTime { get; set; }

    /// <summary>How long every append with records takes to some nodes.</summary>
    public Dictionary<string, TimeSpan> SlowAppends { get; } = [];

    /// <summary>Whether each block of a snapshot is lost, which its sender learns after a second.</summary>
    public bool LosesBlocks { get; set; }

    /// <summary>How long each append and each heartbeat takes.</summary>
    public TimeSpan RoundTrip { get; set; }

    /// <summary>A node of a version that does not heed what <see cref="AppendRequest.HasForgotten"/> says.</summary>
    public string? Older { get; set; }

    /// <summary>Appends that arrived.</summary>
    public int Appends { get; private set; }

    /// <summary>The last append that arrived at each replica.</summary>
    public Dictionary<Guid, AppendRequest> LastAppends { get; } = [];

    /// <summary>Nothing goes from one node to the other any more.</summary>
    public void Cut(string from, string to) => _cut.Add((from, to));

    public void Isolate(string node)
    {
        foreach (var other in Replicas.Keys.Where(other => other != node))
        {
            Cut(node, other);
            Cut(other, node);
        }
    }

    public void Heal() => _cut.Clear();

    /// <summary>Another activation; it stands when the test starts it.</summary>
    public RangeLeader NewLeader(string node, RangeDescriptor? descriptor = null)
    {
        var leader = new RangeLeader(
            Replicas[node],
            new Links(this, node),
            new RangeLeaderOptions(
                descriptor ?? Descriptor,
                KeyspacePartitioning.Range,
                node,
                "local",
                MaxValueBytes: 1024,
                new Guid(0, 0, 0, [0, 0, 0, 0, 0, 0, 0, ++_nonce]),
                _work.Enqueue,
                Time,
                NoTransactionRecovery.Instance
            )
        );
        _leaders.Add(leader);
        return leader;
    }

    /// <summary>
    /// Runs all work, and lets time pass in steps of a tick until the task is complete or the time is up.
    /// </summary>
    public T Run<T>(Task<T> task, int milliseconds = 5000)
    {
        for (var passed = 0; !task.IsCompleted && passed < milliseconds; passed += 50)
            Pass(50);
        return task.IsCompleted ? task.GetAwaiter().GetResult() : throw new TimeoutException("it does not complete");
    }

    public void Pass(int milliseconds)
    {
        for (var passed = 0; passed < milliseconds; passed += 50)
        {
            Work();
            Time.Advance(TimeSpan.FromMilliseconds(50));
            foreach (var leader in _leaders)
                leader.Tick();
            Work();
        }
    }

    public Task<WriteResult> Begin(RangeLeader leader, params KeyWrite[] writes) =>
        leader.WriteAsync(new RangeWrite(writes, leader.Descriptor.Generation)).AsTask();

    public Task<ReadResult> BeginRead(RangeLeader leader, string key) =>
        leader.ReadAsync(new RangeRead(Encoding.UTF8.GetBytes(key), default, leader.Descriptor.Generation)).AsTask();

    private AppendAnswer Append(ReplicaAcceptor replica, AppendRequest request)
    {
        Appends++;
        LastAppends[replica.Id] = request;
        var answer = replica.Append(
            replica == Replicas.GetValueOrDefault(Older ?? "") ? request with { HasForgotten = false } : request
        );
        _work.Enqueue(replica.ApplyCommitted);
        return answer;
    }

    /// <summary>Runs all work; no time passes.</summary>
    public void Work()
    {
        while (_work.TryDequeue(out var work))
            work();
    }

    private sealed class Links(ReplicaTrio trio, string from) : IReplicaTransport
    {
        public Task<PromiseAnswer?> PromiseAsync(ReplicaDescriptor to, PromiseRequest request) =>
            Call(to, replica => replica.Promise(request));

        public async Task<AppendAnswer?> AppendAsync(ReplicaDescriptor to, AppendRequest request)
        {
            await Task.Delay(trio.RoundTrip, trio.Time);
            if (!request.Records.IsEmpty && trio.SlowAppends.TryGetValue(to.Node, out var delay))
                await Task.Delay(delay, trio.Time);
            return await Call(to, replica => trio.Append(replica, request));
        }

        public async Task<FetchAnswer?> FetchAsync(ReplicaDescriptor to, FetchRequest request)
        {
            if (trio.FetchTime > TimeSpan.Zero)
                await Task.Delay(trio.FetchTime, trio.Time);
            return await Call(to, replica => replica.Fetch(request));
        }

        public async Task<SnapshotAnswer?> SnapshotAsync(ReplicaDescriptor to, SnapshotChunk chunk)
        {
            if (!trio.LosesBlocks)
                return await Call(to, replica => replica.ReceiveSnapshot(chunk));
            await Task.Delay(TimeSpan.FromSeconds(1), trio.Time);
            return null;
        }

        public void Release(ReplicaDescriptor to, ReleaseNotice notice)
        {
            if (!trio._cut.Contains((from, to.Node)))
                trio.Replicas[to.Node].Release(notice);
        }

        /// <summary>
        /// A cut link behaves as a call that timed out at once; a cut way back loses the answer only.
        /// </summary>
        private Task<T?> Call<T>(ReplicaDescriptor to, Func<ReplicaAcceptor, T> call)
            where T : class
        {
            if (trio._cut.Contains((from, to.Node)))
                return Task.FromResult<T?>(null);
            T? answer;
            try
            {
                answer = call(trio.Replicas[to.Node]);
            }
            catch (WalBrokenException)
            {
                answer = null;
            }

            return Task.FromResult(trio._cut.Contains((to.Node, from)) ? null : answer);
        }
    }
}
