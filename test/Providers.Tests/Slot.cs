using Orleans.Storage;

namespace GrainDb.Providers.Tests;

/// <summary>One state as an activation holds it.</summary>
internal sealed class Slot(IGrainStorage storage, GrainId grain, string name = "note")
{
    public GrainId Grain => grain;

    public GrainState<Note> Held { get; } = new(new Note { Text = "unread" });

    public (string Text, bool Exists) Seen => (Held.State!.Text, Held.RecordExists);

    public static Slot In(
        IServiceProvider silo,
        string provider = "Default",
        GrainId? grain = null,
        string name = "note"
    ) => new(silo.GetRequiredKeyedService<IGrainStorage>(provider), grain ?? GrainId.Create("slot", NewName()), name);

    /// <summary>What another activation finds.</summary>
    public async Task<Slot> ReadAnewAsync()
    {
        var other = new Slot(storage, grain, name);
        await storage.ReadStateAsync(name, grain, other.Held, Token);
        return other;
    }

    public Task WriteAsync(string text)
    {
        Held.State = new() { Text = text };
        return storage.WriteStateAsync(name, grain, Held, Token);
    }

    public Task ClearAsync() => storage.ClearStateAsync(name, grain, Held, Token);

    public async Task AssertStoredAsync(string? text) =>
        Assert.Equal((text ?? "new", text is not null), (await ReadAnewAsync()).Seen);
}
