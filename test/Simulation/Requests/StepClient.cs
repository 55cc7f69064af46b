using System.Text.Json;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Clients;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Requests;

/// <summary>
/// Calls the steps of sagas on any node: again, beside each other, and after their undo. A step counts its actions and
/// undos in rows of its own, which lie in another range than its effect records.
/// </summary>
internal sealed class StepClient(SimulatedCluster cluster, ClientProcess process)
{
    public static readonly KeyspaceDescriptor Keyspace = new()
    {
        Name = "steps",
        ReplicationFactor = 3,
        SplitKeys = ["step"u8.ToArray()],
    };

    private static readonly KeyspaceRows Counts = new(Keyspace.Name);

    private readonly List<Step> _steps = [];

    public void Start() =>
        process.Start(async () =>
        {
            for (; cluster.AreThingsBreaking; await process.PauseUpToAsync(0.5))
            {
                var step = new Step($"saga{_steps.Count}");
                _steps.Add(step);
                await Task.WhenAll(Enumerable.Range(0, process.Random.Next(1, 4)).Select(_ => CallAsync(step)));
            }
        });

    /// <summary>Compares the answers with the counts that the mended cluster has.</summary>
    public void Judge() => cluster.Insist("reading the counts of steps", async node =>
        {
            string[] keys = [.. _steps.SelectMany(step => step.Counters)];
            var request = new TransactRequest { Reads = [.. keys.Select(Counts.Read)] };
            var read = await node.Requests.SystemTransactions.TransactAsync(
                request,
                cluster.Profile.CallTimeout,
                CancellationToken.None
            );
            var rows = read.Failure is { } failure
                ? throw new GrainDbException(failure)
                : KnownRows.Of(keys, read.Reads);
            foreach (var step in _steps)
            {
                if (step.FindFault(rows.Integer(step.Counters[0]), rows.Integer(step.Counters[1])) is { } fault)
                    cluster.World.Fail($"the step of {step.Saga} {fault}: {string.Join(' ', step.Answers)}");
            }
        });

    private async Task CallAsync(Step step)
    {
        await process.PauseUpToAsync(process.Any([0.002, 0.1]));
        var (isUndo, timeout) = (process.Random.Next(3) == 0, TimeSpan.FromSeconds(process.Any([0.004, 1, 1])));
        var call = new SagaCall(step.Saga, "count", "count", isUndo, Input: default, Attempt: 1, timeout);
        var answer = await process.CallAsync<SagaCallResult>(process.AnyNode(), call.IdempotencyKey, timeout, node =>
            new(node.Requests.Participant.CallAsync(Counts, call, step, CancellationToken.None))
        );
        step.Answers.Add((isUndo, answer?.Status ?? SagaCallStatus.Unknown));
    }

    private sealed class Step(string saga) : IEffect
    {
        public string Saga => saga;

        public string[] Counters { get; } = [$"step/{saga}/actions", $"step/{saga}/undos"];

        public List<(bool IsUndo, SagaCallStatus Status)> Answers { get; } = [];

        public IReadOnlyList<string> Needed => [];

        public IReadOnlyList<string> Rows => [];

        public EffectPlan Do(KnownRows rows) => Count(Counters[0]);

        public EffectPlan Undo(KnownRows rows, JsonElement output) => Count(Counters[1]);

        public string? FindFault(long? actions, long? undos) =>
            actions is null || undos is null ? "has a count that is no number"
            : actions > 1 || undos > 1 ? "takes effect twice"
            : undos > actions ? "is undone without an action"
            : Answers.Exists(answer => answer.Status == SagaCallStatus.Bug) ? "is called a bug"
            : actions == 0 && Answers.Contains((false, SagaCallStatus.Completed)) ? "is completed without an effect"
            : actions == 1 && Answers.Contains((false, SagaCallStatus.Rejected)) ? "is rejected, and has an effect"
            : actions > undos && Answers.Contains((true, SagaCallStatus.Completed)) ? "outlives its undo"
            : (actions == 1 && IsDenied(isUndo: false)) || (undos == 1 && IsDenied(isUndo: true))
                ? "has an effect that all calls deny"
            : null;

        private static EffectPlan.Carry Count(string key) => new([], [Counts.Add(key, 1)], default);

        private bool IsDenied(bool isUndo) =>
            Answers.TrueForAll(answer => answer.IsUndo != isUndo || answer.Status == SagaCallStatus.Transient);
    }
}
