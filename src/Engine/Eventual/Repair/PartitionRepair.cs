using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Compares one replica with all others of its partition. A new replica first learns from when on it may take states. A
/// replica that needs repair counts for reads again after complete comparisons with all others since it was marked.
/// <para>
/// It takes all others, because a write that they acknowledged together with a predecessor of this replica may have
/// survived on any one of them.
/// </para>
/// </summary>
internal sealed class PartitionRepair
{
    private readonly EventualReplica _replica;
    private readonly IEventualTransport _transport;
    private readonly EventualOptions _options;
    private readonly TimeProvider _time;

    /// <summary>Prepares repairs of one replica.</summary>
    public PartitionRepair(
        EventualReplica replica,
        IEventualTransport transport,
        EventualOptions options,
        TimeProvider time
    )
    {
        _replica = replica;
        _transport = transport;
        _options = options;
        _time = time;
    }

    /// <summary>
    /// When the replica last agreed with all others, by the clock of <see cref="TimeProvider"/>; null before the first
    /// time since it was opened.
    /// </summary>
    public DateTimeOffset? LastAgreement { get; private set; }

    /// <summary>
    /// Whether a comparison is complete although a partner that leaves in a move does not take states. The move needs
    /// only what that partner has, and must not wait for room on its node. A collection of tombstones must not set
    /// this, because it relies on every partner having the deletions.
    /// </summary>
    internal bool LeaversMayStayBehind { get; set; }

    /// <summary>
    /// Sets <see cref="Exchange.WaitsForRepair"/>, except for a partner that may stay behind, whose repair may never
    /// end.
    /// </summary>
    internal bool WaitsForRepairs { get; init; }

    /// <summary>
    /// Compares the replica with all others: one after the other with those of its region, and with one of each other
    /// region. That moves nearly all states. The remaining comparisons mostly wait for the network, and run at once.
    /// </summary>
    /// <exception cref="OperationCanceledException">The caller gave up.</exception>
    public async Task<ExchangeReport> RunAsync(
        PartitionConfiguration configuration,
        CancellationToken cancellationToken
    )
    {
        if (!_replica.Standing.IsJoined && await JoinAsync(configuration) is { } problem)
            return ExchangeReport.None with { IsComplete = false, Problem = problem };
        var began = _time.GetUtcNow();
        var marks = _replica.RepairMarks;
        var report = ExchangeReport.None;
        var first = FirstPartners(configuration);
        foreach (var partner in first)
            report = report.Plus(await ExchangeAsync(partner, configuration, cancellationToken));
        foreach (
            var other in await Task.WhenAll(
                Others(configuration)
                    .Except(first)
                    .Select(partner => ExchangeAsync(partner, configuration, cancellationToken))
                    .ToList()
            )
        )
            report = report.Plus(other);
        if (!report.IsComplete)
            return report;
        if (_replica.Standing.NeedsRepair)
            await _replica.MarkRepairedAsync(marks);
        LastAgreement = began;
        return report;
    }

    /// <summary>Compares the replica with one other.</summary>
    /// <exception cref="OperationCanceledException">The caller gave up.</exception>
    public Task<ExchangeReport> ExchangeAsync(
        ReplicaDescriptor partner,
        PartitionConfiguration configuration,
        CancellationToken cancellationToken
    )
    {
        var mayStayBehind = LeaversMayStayBehind && configuration.IsJoint && !configuration.Incoming.Contains(partner);
        return new Exchange(_replica, partner, _transport, _options, _time, configuration, cancellationToken)
        {
            MayOnlyFetch = mayStayBehind,
            WaitsForRepair = WaitsForRepairs && !mayStayBehind,
        }.RunAsync();
    }

    private IEnumerable<ReplicaDescriptor> Others(PartitionConfiguration configuration) =>
        configuration.All.Where(replica => replica.Id != _replica.Id);

    /// <summary>
    /// The others of this region, then the replica that has the same place as this one in each other region. So the
    /// replicas of a region share the work.
    /// </summary>
    private List<ReplicaDescriptor> FirstPartners(PartitionConfiguration configuration)
    {
        List<List<ReplicaDescriptor>> regions =
        [
            .. configuration
                .All.GroupBy(replica => configuration.RegionOf(replica.Node), StringComparer.Ordinal)
                .Select(region => region.ToList()),
        ];
        if (regions.Find(region => region.Exists(replica => replica.Id == _replica.Id)) is not { } own)
            // This replica has left.
            return configuration.Regions is null ? [.. configuration.All] : [.. regions.Select(region => region[0])];
        var place = own.FindIndex(replica => replica.Id == _replica.Id);
        return
        [
            .. own.Where(replica => replica.Id != _replica.Id),
            .. regions.Where(region => region != own).Select(region => region[place % region.Count]),
        ];
    }

    /// <summary>
    /// Asks a replica that has joined for its epoch. Every replica enters an epoch before any of them forgets anything
    /// under it, so no floor is above it. If all others are as new as this one, there is nothing that could come back.
    /// </summary>
    private async Task<string?> JoinAsync(PartitionConfiguration configuration)
    {
        var asNew = 0;
        foreach (var other in Others(configuration))
        {
            var answer = await _transport.OpenExchangeAsync(
                _replica.Partition,
                other,
                new(other.Id, configuration.Version, Epoch: 0)
            );
            if (answer is { Outcome: EventualOutcome.Done })
                return await _replica.JoinAsync(answer.Epoch) ? null : "the replica cannot write";
            asNew += answer is { Outcome: EventualOutcome.Joining } ? 1 : 0;
        }

        return asNew < Others(configuration).Count() ? "no replica that has joined responded"
            : await _replica.JoinAsync(epoch: 0) ? null
            : "the replica cannot write";
    }
}
