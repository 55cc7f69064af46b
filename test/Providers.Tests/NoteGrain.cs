using System.Collections.Concurrent;
using System.Threading.Channels;
using Orleans.Core;
using Orleans.Storage;
using Orleans.Streams;

namespace GrainDb.Providers.Tests;

[GenerateSerializer]
public sealed record Note
{
    [Id(0)]
    public string Text { get; set; } = "new";
}

/// <summary>The events and reminders that reached the grains of a silo.</summary>
public sealed class Heard
{
    private readonly ConcurrentDictionary<string, Channel<string>> _byGrain = new();

    public Channel<string> this[string grain] => _byGrain.GetOrAdd(grain, _ => Channel.CreateUnbounded<string>());

    public Task<List<string>> TakeAsync(string grain, int count) =>
        this[grain].Reader.ReadAllAsync(Token).Take(count).ToListAsync(Token).AsTask().WaitAsync(Hanging.Limit, Token);
}

public interface INoteGrain : IGrainWithStringKey
{
    Task<string> ReadAsync();
    Task WriteAsync(string text);
    Task WriteAtTheEndAsync(string text);
    Task SubscribeAsync(string provider);
    Task PublishAsync(string provider, string text, params object[] events);
    Task PublishAloneAsync(string item);
    Task PublishBehindWritesAsync(string text);
    Task PublishWithForeignStateAsync();
    Task RemindAsync(TimeSpan period);
    Task<bool> ForgetAsync();
}

public sealed class NoteGrain([PersistentState("note")] IPersistentState<Note> note, Heard heard)
    : Grain,
        INoteGrain,
        IRemindable
{
    private string? _lastWords;

    public async Task<string> ReadAsync()
    {
        await note.ReadStateAsync();
        return note.State.Text;
    }

    public Task WriteAsync(string text)
    {
        note.State.Text = text;
        return note.WriteStateAsync();
    }

    public Task WriteAtTheEndAsync(string text) => Task.FromResult(_lastWords = text);

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (ServiceProvider.GetKeyedService<IStreamProvider>("events") is null)
            return;
        foreach (var handle in await StreamOf("events").GetAllSubscriptionHandles())
            await handle.ResumeAsync((each, _) => HearAsync($"{each}"));
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _lastWords is null ? Task.CompletedTask : WriteAsync(_lastWords);

    public Task SubscribeAsync(string provider) => StreamOf(provider).SubscribeAsync((each, _) => HearAsync($"{each}"));

    public Task PublishAsync(string provider, string text, params object[] events)
    {
        note.State.Text = text;
        return note.WriteStateAndPublishAsync(StreamOf(provider), events);
    }

    public Task PublishAloneAsync(string item) => StreamOf("events").OnNextAsync(item);

    public Task PublishBehindWritesAsync(string text) =>
        Task.WhenAll(
            note.WriteStateAsync(),
            PublishAsync("events", text, "one"),
            PublishAsync("events", text, "two"),
            note.WriteStateAsync()
        );

    public Task PublishWithForeignStateAsync() =>
        new ForeignState(
            GrainContext,
            ServiceProvider.GetRequiredKeyedService<IGrainStorage>("old")
        ).WriteStateAndPublishAsync(StreamOf("events"), "lost");

    public Task RemindAsync(TimeSpan period) => this.RegisterOrUpdateReminder("wake", period, period);

    public async Task<bool> ForgetAsync()
    {
        if (await this.GetReminder("wake") is not { } reminder)
            return false;
        await this.UnregisterReminder(reminder);
        return true;
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) => HearAsync(reminderName);

    private Task HearAsync(string text) => heard[this.GetPrimaryKeyString()].Writer.WriteAsync(text).AsTask();

    private IAsyncStream<object> StreamOf(string provider) =>
        this.GetStreamProvider(provider).GetStream<object>("notes", this.GetPrimaryKeyString());

    private sealed class ForeignState(IGrainContext grain, IGrainStorage storage)
        : StateStorageBridge<Note>("note", grain, storage),
            IPersistentState<Note>;
}
