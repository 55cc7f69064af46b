using System.Text.Json;
using GrainDb.Engine.Sagas;

namespace GrainDb.Engine.Participants;

/// <summary>
/// A transactional step records its effect, and an external step does not. So if an action changed its kind, a running
/// saga would repeat the effect of the former class, or find nothing to undo. The first call of an action therefore
/// stores its kind, and a class of the other kind is never called under that name. Pure.
/// </summary>
internal sealed record StepKind(string Service, string Action, bool IsTransactional)
{
    public string Key => $"kind/{Service}/{Action}";

    private string Name => IsTransactional ? "transactional" : "external";

    /// <summary>Answers <see cref="SagaCallStatus.Completed"/> if the class may be called.</summary>
    public EffectDecision Decide(KeyspaceRows keyspace, KnownRows rows)
    {
        var mayCall = new SagaCallResult(SagaCallStatus.Completed, default, "");
        if (rows.Find(Key) is not { } row)
            return new(mayCall, [keyspace.Absent(Key)], [keyspace.Put(Key, Name)]);
        var stored = JsonSerializer.Deserialize<string>(row.Value.Span);
        if (stored == Name)
            return new(mayCall, [], []);
        var reason =
            $"action '{Action}' of service '{Service}' has been {stored}, and its class is now {Name}; "
            + "restore the former class, and register the new one under another action";
        return new(new(SagaCallStatus.Bug, default, reason), [], []);
    }
}
