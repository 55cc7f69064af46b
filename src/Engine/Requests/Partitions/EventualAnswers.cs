using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replicas;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Answers what other replicas ask this node's eventual replicas, through a grain or from this process.
/// </summary>
internal sealed class EventualAnswers(EventualHost host)
{
    public Task<MergeAnswer> MergeAsync(RangeId partition, MergeRequest request) =>
        host.MergeAsync(partition, request).AsTask();

    public async Task<StateAnswer> ReadAsync(RangeId partition, StateRequest request) =>
        await host.FindAsync(partition, request.Replica) is { } replica
            ? await replica.ReadAsync(request)
            : new(EventualOutcome.UnknownReplica, default, 0, NeedsRepair: true);

    public async Task<ExchangeAnswer> OpenExchangeAsync(RangeId partition, ExchangeRequest request) =>
        await FindToCompareAsync(partition, request.Replica) is { } replica
            ? await replica.OpenExchangeAsync(request)
            : new(EventualOutcome.UnknownReplica, 0, 0, NeedsRepair: true);

    public async Task<TreeAnswer> GetTreeAsync(RangeId partition, TreeRequest request) =>
        await FindToCompareAsync(partition, request.Replica) is { } replica
            ? replica.GetTree(request)
            : new(EventualOutcome.UnknownReplica, []);

    public async Task<LeafAnswer> GetLeafAsync(RangeId partition, LeafRequest request) =>
        await FindToCompareAsync(partition, request.Replica) is { } replica
            ? await replica.FetchAsync(() => replica.GetLeaf(request))
            : new(EventualOutcome.UnknownReplica, [], IsLast: true);

    public async Task<StatesAnswer> GetStatesAsync(RangeId partition, StatesRequest request) =>
        await FindToCompareAsync(partition, request.Replica) is { } replica
            ? await replica.FetchAsync(() => replica.GetStates(request))
            : new(EventualOutcome.UnknownReplica, 0, []);

    public async Task<StatesPage> ExportAsync(RangeId partition, StatesExport request) =>
        await host.FindAsync(partition, request.Replica) is { } replica
            ? await replica.ExportAsync(request)
            : StatesPage.Refused;

    public async Task<RoundAnswer> StepAsync(RangeId partition, RoundRequest request) =>
        await FindToCompareAsync(partition, request.Replica) is { } replica
            ? await replica.StepAsync(request)
            : new(EventualOutcome.UnknownReplica, 0, 0, IsComplete: false);

    public async Task<RequestAnswer> FindRequestAsync(RangeId partition, RequestQuery query) =>
        await host.FindAsync(partition, query.Replica) is { } replica
            ? replica.FindRequest(query)
            : new(EventualOutcome.UnknownReplica, null);

    public async Task<bool?> DismissAsync(RangeId partition, ReadOnlyMemory<byte> key, Dot winner) =>
        host.IdOf(partition) is { } id && await FindToCompareAsync(partition, id) is { } replica
            ? await replica.DismissAsync(key, winner)
            : null;

    /// <summary>Comparing a replica does not keep it in memory.</summary>
    private ValueTask<EventualReplica?> FindToCompareAsync(RangeId partition, Guid replica) =>
        host.FindOpen(partition) is { } open && open.Id == replica ? new(open) : host.FindAsync(partition, replica);
}
