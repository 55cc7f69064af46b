using System.Buffers;
using System.Text.Json;
using GrainDb.Api.Sagas;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;
using SagaPage = GrainDb.Client.Core.Backend.SagaPage;

namespace GrainDb.Server.Backend;

/// <summary>Sagas through the node in this silo.</summary>
internal sealed class NodeSagas(NodeAccess node) : ISagaBackend
{
    private ISagaStore Store => node.Get<ISagaStore>();

    public SagaVersions Versions { get; } = new();

    public Task DefineAsync(string definition, int version, byte[] json, CancellationToken cancellationToken) =>
        AskAsync(
            "saga.define",
            left => Store.PutDefinitionAsync(definition, version, json, idempotency: null, left, cancellationToken),
            cancellationToken
        );

    public Task<Saga> StartAsync(string definition, string id, byte[] input, CancellationToken cancellationToken)
    {
        var start = new SagaStart(id, definition, Versions.Find(definition), input is [] ? "null"u8.ToArray() : input);
        return AskAboutAsync("saga.start", left => Store.StartAsync(start, left, cancellationToken), cancellationToken);
    }

    public Task<Saga> GetAsync(string id, CancellationToken cancellationToken) =>
        AskAboutAsync(
            "saga.get",
            left => Store.FindAsync(id, wait: TimeSpan.Zero, left, cancellationToken),
            cancellationToken
        );

    public Task<Saga> WaitAsync(string id, CancellationToken cancellationToken) =>
        AskAboutAsync(
            "saga.wait",
            left => Store.FindAsync(id, SagaRequest.MaxWait, left, cancellationToken),
            cancellationToken
        );

    public async Task<SagaPage> ListAsync(SagaFilter filter, string? cursor, CancellationToken cancellationToken)
    {
        var page = await AskAsync(
            "saga.list",
            left => Store.ListAsync(ToQuery(filter, cursor), left, cancellationToken),
            cancellationToken
        );
        return new([.. page.Items.Select(ToListItem)], page.Cursor);
    }

    public async Task<SagaHistoryPage> HistoryAsync(string id, int from, CancellationToken cancellationToken)
    {
        var page = await AskAsync(
            "saga.history",
            left => Store.HistoryAsync(id, from, SagaQuery.MaxLimit, wait: TimeSpan.Zero, left, cancellationToken),
            cancellationToken
        );
        return new([.. page.Rows.Select(ToEvent)], page.Next, page.IsComplete);
    }

    public Task<Saga> ActAsync(string id, SagaAction action, CancellationToken cancellationToken)
    {
        var kind = Enum.Parse<SagaCommandKind>(
            action.Name.Replace("-", "", StringComparison.Ordinal),
            ignoreCase: true
        );
        var command = new SagaCommand(kind, action.Target, SagaRequest.UnnamedActor, action.Reason ?? "", action.Json)
        {
            Version = action.Version,
        };
        return AskAboutAsync(
            $"saga.{action.Name}",
            left => Store.ActAsync(id, command, idempotency: null, left, cancellationToken),
            cancellationToken
        );
    }

    private static SagaListItem ToListItem(SagaSummary saga) =>
        new(
            saga.Id,
            saga.Definition,
            saga.Version,
            saga.Status,
            saga.IsPaused,
            saga.Step,
            saga.Reason,
            saga.StartedAt,
            saga.UpdatedAt
        );

    private static SagaStepProgress ToProgress(SagaStepView step) =>
        new(step.Name, step.Status, step.FailedAttempts, step.Reason, Parse(step.Input), Parse(step.Output));

    private static JsonElement? Parse(ReadOnlyMemory<byte> json) =>
        !json.IsEmpty && JsonElement.Parse(json.Span) is { ValueKind: not JsonValueKind.Null } value ? value : null;

    private static JsonElement ToEvent(SagaRow row)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json))
            SagaJsonWriter.WriteRow(writer, row);
        return JsonElement.Parse(json.WrittenSpan);
    }

    private SagaQuery ToQuery(SagaFilter filter, string? cursor) =>
        new()
        {
            Statuses = SagaQuery.ParseStatuses(filter.Status),
            Definition = filter.Definition,
            Version = filter.Version,
            Prefix = filter.Prefix,
            StartedSince = filter.SinceMillisecond,
            Step = filter.Step,
            Region = filter.Region,
            StartedBefore = filter.OlderThan is { } age
                ? node.Time.GetUtcNow() - SagasApi.ParseAge(Client.Core.Durations.Format(age))
                : null,
            Cursor = cursor,
        };

    private async Task<Saga> AskAboutAsync(
        string operation,
        Func<TimeSpan, Task<SagaAnswer>> ask,
        CancellationToken cancellationToken
    )
    {
        var answer = await AskAsync(operation, ask, cancellationToken);
        var (saga, input, steps) = answer.Saga!;
        return new(
            saga.Id,
            saga.Definition,
            saga.Version,
            saga.Status,
            saga.Step,
            saga.Reason,
            saga.HasEnded ? saga.UpdatedAt : null
        )
        {
            StartedAt = saga.StartedAt,
            Input = Parse(input),
            IsPaused = saga.IsPaused,
            Warning = answer.Warning,
            Steps = Array.ConvertAll(steps, ToProgress),
        };
    }

    private Task<T> AskAsync<T>(string operation, Func<TimeSpan, Task<T>> ask, CancellationToken cancellationToken)
        where T : IFailable<T> =>
        node.CallAsync(new(operation), async left => (await ask(left)).OrThrow(), cancellationToken);
}
