using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Remembers what it was asked for. It knows the node <c>node1</c> and the operation <c>op1</c>.</summary>
internal sealed class FakeTopology : IClusterTopology
{
    private static readonly OperationView Running = new(
        "op1",
        OperationKind.Drain,
        "node1",
        OperationState.Running,
        DateTimeOffset.UnixEpoch,
        null,
        1,
        [new MoveView(17, ["node1"], ["node2"], 3, 30, null, OperationState.Running)],
        30,
        0,
        null
    );

    public List<string> Calls { get; } = [];

    public bool IsRemoved => false;

    private bool _isOn = true;

    public Task<OperationView> SetWeightAsync(string node, double weight, CancellationToken cancellationToken) =>
        BeginAsync($"{node} weight {weight}", node);

    public Task<OperationView> DrainAsync(string node, CancellationToken cancellationToken) =>
        BeginAsync($"{node} drain", node);

    public Task<OperationView> ActivateAsync(string node, CancellationToken cancellationToken) =>
        BeginAsync($"{node} activate", node);

    public Task<OperationView> DecommissionAsync(string node, CancellationToken cancellationToken) =>
        BeginAsync($"{node} decommission", node);

    public Task<OperationView> CommitPlanAsync(string plan, CancellationToken cancellationToken) =>
        BeginAsync($"commit {plan}", "node1");

    public Task<IReadOnlyList<OperationView>> GetOperationsAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<OperationView>>([Running]);

    public Task<OperationView?> GetOperationAsync(string id, CancellationToken cancellationToken) =>
        Task.FromResult(id == Running.Id ? Running : null);

    public Task<OperationView?> CancelAsync(string id, CancellationToken cancellationToken) =>
        Task.FromResult(
            id == Running.Id
                ? Running with
                {
                    State = OperationState.Cancelled,
                    EndedAt = DateTimeOffset.UnixEpoch,
                }
                : null
        );

    public Task<KeyspacePlan> PlanKeyspaceAsync(
        string keyspace,
        KeyspacePatch patch,
        CancellationToken cancellationToken
    ) => throw new NotSupportedException();

    public Task<bool> IsBalancingAsync(CancellationToken cancellationToken) => Task.FromResult(_isOn);

    public Task SetBalancingAsync(bool isOn, CancellationToken cancellationToken)
    {
        _isOn = isOn;
        return Task.CompletedTask;
    }

    private Task<OperationView> BeginAsync(string call, string node)
    {
        Calls.Add(call);
        return node == "node1"
            ? Task.FromResult(Running)
            : throw new GrainDbException(Failure.NotApplied(ErrorCode.NodeNotFound, $"there is no node '{node}'"));
    }
}
