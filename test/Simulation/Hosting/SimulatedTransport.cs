using GrainDb.Engine.Replicas;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Hosting;

/// <summary>Carries the messages of a node's leaders to other replicas. They may be lost, late or repeated.</summary>
internal sealed class SimulatedTransport(SimulatedCluster cluster, NodeProcess own, Random random) : IEnvelopeCarrier
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromMilliseconds(800);
    private static readonly TimeSpan LatestRelease = TimeSpan.FromMilliseconds(2500);

    private readonly Dictionary<string, Heartbeats> _heartbeats = [];

    public IReplicaTransport Of(RangeId range) => new OfRange(this, range);

    /// <summary>A script that aims at single requests cannot look into envelopes.</summary>
    public bool Reaches(string node) =>
        cluster.Network is { Drops: null, HoldsUp: null, Lost: null }
        && cluster.MachineOf(node).Region == own.Machine.Region;

    public object? ProcessOf(string node) => own.Health[node].IsUp ? cluster[node] : null;

    public void Send(string node, Envelope envelope)
    {
        if (own.Process.IsAlive && own.Health[node].IsUp)
            cluster.Network.Tell(
                own.Process,
                node,
                envelope,
                () => cluster[node].Node.Mail.Receive(envelope),
                Array.TrueForAll(envelope.Letters, MayRepeat)
            );
    }

    private static bool MayRepeat(Letter letter) =>
        letter is not { Kind: LetterKind.Request, Body: { } request and not AppendRequest }
        || new RangeMessage(default, request).MayRepeat;

    private Heartbeats HeartbeatsTo(string node) =>
        _heartbeats.GetValueOrDefault(node)
        ?? (
            _heartbeats[node] = new(
                beats => CallAsync<AppendAnswer[]>(node, beats, there => new(there.Heartbeat(beats)))!,
                own.Calls.Scheduler
            )
        );

    private Task<T?> CallAsync<T>(string node, object request, Func<AcceptorCalls, ValueTask<T>> handle)
        where T : class =>
        own.Health[node].IsUp
            ? cluster.Network.CallAsync(
                own.Process,
                node,
                request,
                () => handle(cluster[node].Node.Acceptors),
                request is FetchRequest or SnapshotChunk ? TransferTimeout : CallTimeout,
                mayRepeat: true
            )
            : Task.FromResult<T?>(null);

    private void Release(RangeId range, string node, ReleaseNotice notice)
    {
        if (cluster.Profile.Scenario == Scenario.LateRelease && cluster.IsScripted(range))
            cluster.HeldReleases.Add(Send);
        else if (cluster.Profile.LateReleases && cluster.AreThingsBreaking)
            cluster.World.Schedule(LatestRelease * random.NextDouble(), own.Process, Send);
        else
            Send();

        void Send() =>
            cluster.Network.Tell(own.Process, node, notice, () =>
                cluster.Begin(cluster[node], there => there.Node.Acceptors.ReleaseAsync(range, notice))
            );
    }

    private sealed class OfRange(SimulatedTransport transport, RangeId range) : IReplicaTransport
    {
        public Task<PromiseAnswer?> PromiseAsync(ReplicaDescriptor to, PromiseRequest request) =>
            transport.CallAsync<PromiseAnswer>(to.Node, request, there => new(there.PromiseAsync(range, request)));

        public Task<AppendAnswer?> AppendAsync(ReplicaDescriptor to, AppendRequest request) =>
            request.Records.IsEmpty
                ? transport.HeartbeatsTo(to.Node).SendAsync(range, request)
                : transport.CallAsync(to.Node, request, there => there.AppendAsync(range, request));

        public Task<FetchAnswer?> FetchAsync(ReplicaDescriptor to, FetchRequest request) =>
            transport.CallAsync<FetchAnswer>(to.Node, request, there => new(there.FetchAsync(range, request)));

        public Task<SnapshotAnswer?> SnapshotAsync(ReplicaDescriptor to, SnapshotChunk chunk) =>
            transport.CallAsync<SnapshotAnswer>(to.Node, chunk, there => new(there.ReceiveSnapshotAsync(range, chunk)));

        public void Release(ReplicaDescriptor to, ReleaseNotice notice) => transport.Release(range, to.Node, notice);
    }
}
