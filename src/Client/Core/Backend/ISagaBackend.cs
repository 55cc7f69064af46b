using System.Text.Json;

namespace GrainDb.Client.Core.Backend;

/// <summary>The calls of <see cref="SagaClient"/>. Definitions, inputs and outputs are JSON; empty for none.</summary>
internal interface ISagaBackend
{
    /// <summary>The versions that starts get.</summary>
    SagaVersions Versions { get; }

    Task DefineAsync(string definition, int version, byte[] json, CancellationToken cancellationToken);

    Task<Saga> StartAsync(string definition, string id, byte[] input, CancellationToken cancellationToken);

    Task<Saga> GetAsync(string id, CancellationToken cancellationToken);

    /// <summary>Waits some time for the saga's end, and returns it as it is then.</summary>
    Task<Saga> WaitAsync(string id, CancellationToken cancellationToken);

    Task<SagaPage> ListAsync(SagaFilter filter, string? cursor, CancellationToken cancellationToken);

    Task<SagaHistoryPage> HistoryAsync(string id, int from, CancellationToken cancellationToken);

    Task<Saga> ActAsync(string id, SagaAction action, CancellationToken cancellationToken);
}

/// <summary>A signal, or a command of a person.</summary>
/// <param name="Name">The last part of its route, such as <c>mark-undone</c>; or <see cref="Signal"/>.</param>
/// <param name="Target">The step, or the name of the signal; null for a command on the whole saga.</param>
/// <param name="Reason">For the history; null for none.</param>
/// <param name="Json">The value of a signal, or the output of a skipped step.</param>
internal sealed record SagaAction(string Name, string? Target = null, string? Reason = null, byte[]? Json = null)
{
    public const string Signal = "signal";
    public const string Move = "move";

    /// <summary>The version for <see cref="Move"/>; otherwise 0.</summary>
    public int Version { get; init; }
}

/// <summary>A page of sagas.</summary>
internal sealed record SagaPage(List<SagaListItem> Items, string? Cursor);

/// <summary>A page of a saga's history.</summary>
internal sealed record SagaHistoryPage(List<JsonElement> Events, int Next, bool Complete);
