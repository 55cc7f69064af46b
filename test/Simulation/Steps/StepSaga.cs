using System.Text.Json;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Simulation.Steps;

/// <summary>
/// A saga of one step, which counts its actions and undos in two keys. So only the step's records make an action and
/// its undo conflict. Its log is never lost, because <c>SagaRun</c> tests logs.
/// </summary>
internal sealed class StepSaga(string id, DateTimeOffset now)
{
    public const string Step = "count";

    /// <summary>With two ranges, so that the records of a step can lie apart.</summary>
    public static readonly KeyspaceDescriptor RecordsKeyspace = new()
    {
        Name = "records",
        ReplicationFactor = 3,
        Partitioning = KeyspacePartitioning.Hash,
        Partitions = 2,
    };

    /// <summary>Not the <c>DataKeyspace</c>, whose checks expect all ranges of a commit in it.</summary>
    public static readonly KeyspaceDescriptor CountsKeyspace = new() { Name = "counts", ReplicationFactor = 3 };

    public static readonly KeyspaceRows Counts = new(CountsKeyspace.Name);

    private static readonly SagaDefinition Definition = SagaDraft
        .Read(
            "counting",
            1,
            """
            {"steps":[{"name":"count","service":"counter","action":"add","compensation":"subtract","timeout":"1s",
                       "retry":{"forwardAttempts":3,"backwardAttempts":1000,
                                "firstPause":"10ms","longestPause":"500ms"}}]}
            """u8,
            out _
        )!
        .Definition;

    public string Id => id;

    public EffectKeys Keys { get; } = new(new(RecordsKeyspace.Name), id, Step);

    public SagaState State { get; private set; } =
        SagaState.Of(Definition, [new SagaEvent.Started(now, id, Definition.Name, 1, JsonElement.Parse("{}"))]);

    public void Append(SagaEvent row) => State = State.Apply(row);

    public string Counter(bool isUndo) => $"{(isUndo ? "undos" : "actions")}/{id}";

    public string? FindFault(long? actions, long? undos)
    {
        if (actions > 1 || undos > 1)
            return "takes effect twice";
        if (undos > actions)
            return "is undone without an action";
        if (State.End == SagaStatus.Completed)
            return (actions, undos) == (1, 0) ? null : "is completed without an effect";
        if (State.Find(Step).Status == SagaStepStatus.Rejected)
            return actions == 0 ? null : "is rejected, and has an effect";
        return actions == undos ? null : "outlives its undo";
    }
}
