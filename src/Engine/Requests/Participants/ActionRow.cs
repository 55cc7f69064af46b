using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Engine.Participants;

/// <summary>
/// The row by which an HTTP service has registered an action (<see cref="SagaKeys.Action"/>), and the rules of a
/// registration. A row is never deleted, and never changes its kind: a running saga would repeat the effect that the
/// other kind has had, or find nothing to undo. Pure.
/// </summary>
/// <remarks>
/// A restore to an earlier moment keeps all these rows, as it keeps all definitions.
/// </remarks>
internal sealed record ActionRow(string? Compensation, bool Transactional)
{
    public const int MaxPerService = 1_000;

    private static readonly JsonSerializerOptions Json = new(SagaJson.Options)
    {
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Skip,
    };

    public static byte[] Encode(ServiceAction action) =>
        JsonSerializer.SerializeToUtf8Bytes(new ActionRow(action.Compensation, action.IsTransactional), Json);

    public static ServiceAction Decode(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var row = JsonSerializer.Deserialize<ActionRow>(value, Json) ?? throw new JsonException("an action is null");
        return new(
            Encoding.UTF8.GetString(key[(key.LastIndexOf((byte)'/') + 1)..]),
            row.Compensation,
            row.Transactional
        );
    }

    /// <summary>Returns why no service can have the action; null if one can.</summary>
    /// <param name="action">What a service wants to register.</param>
    /// <param name="configured">The actions that the nodes' settings list for that service.</param>
    public static string? WhyNot(ServiceAction action, IReadOnlyDictionary<string, string?> configured)
    {
        if (
            !SagaDefinition.IsName(action.Name, SagaLimits.MaxNameLength)
            || (action.Compensation is { } undo && !SagaDefinition.IsName(undo, SagaLimits.MaxNameLength))
        )
            return $"the name of an action or a compensation is 1 to {SagaLimits.MaxNameLength} of A-Z a-z 0-9 . _ -";
        if (action.IsTransactional && action.Compensation == action.Name)
            return "a transactional action and its compensation need different names";
        if (!configured.TryGetValue(action.Name, out var compensation))
            return null;
        if (action.IsTransactional)
            return "the nodes' settings list it, so it is not transactional; "
                + "remove it from Actions there if no definition uses it, or else choose a new name";
        return compensation == action.Compensation ? null : "the nodes' settings list it with another compensation";
    }

    /// <summary>Returns why the action cannot be stored; null if it can.</summary>
    /// <param name="action">What a service wants to register.</param>
    /// <param name="registered">What that service has registered before.</param>
    /// <param name="usedBy">A definition that names the action, and was stored before these rows were read.</param>
    public static string? WhyNotNow(ServiceAction action, IReadOnlyList<ServiceAction> registered, string? usedBy)
    {
        const string Advice = "running sagas have the records of that kind, so choose a new name";
        if (registered.FirstOrDefault(each => each.Name == action.Name) is { } stored)
            return stored.IsTransactional == action.IsTransactional
                ? null
                : $"it is registered as {(stored.IsTransactional ? "" : "not ")}transactional; {Advice}";
        if (action.IsTransactional && usedBy is not null)
            return $"{usedBy} uses it as an action of another kind; {Advice}";
        return registered.Count < MaxPerService ? null : $"the service has {MaxPerService} actions, which is the limit";
    }
}
