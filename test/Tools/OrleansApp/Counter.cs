using GrainDb.Client;
using GrainDb.Providers;
using Orleans.Storage;
using Orleans.Streams;

namespace GrainDb.OrleansApp;

public interface ICounter : IGrainWithStringKey
{
    /// <summary>Returns the new count.</summary>
    Task<int> CountAsync(long operation, bool publish);
    Task RemindAsync();
    Task<Tally> ReadAsync();
}

[GenerateSerializer]
public sealed class Tally
{
    [Id(0)]
    public List<long> Operations { get; set; } = [];

    [Id(1)]
    public int Reminders { get; set; }

    /// <summary>Differs for each call that writes.</summary>
    [Id(2)]
    public Guid Write { get; set; }
}

/// <summary>Counts by listing its operations, so that a test sees which one was lost or doubled.</summary>
public sealed class Counter([PersistentState("tally")] IPersistentState<Tally> tally) : Grain, ICounter, IRemindable
{
    public const string Streams = "counts";
    public const string Alarm = "A GRAIN CONFLICTS WITH ITSELF";

    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    /// <summary>The writes of this activation, except those whose outcome it was told to be unknown.</summary>
    private readonly HashSet<Guid> _writes = [];
    private bool _mustRead;

    public async Task<int> CountAsync(long operation, bool publish)
    {
        var stream = this.GetStreamProvider(Streams).GetStream<long>(Streams, this.GetPrimaryKeyString());
        await ChangeAsync(() =>
        {
            tally.State.Operations.Add(operation);
            return publish ? tally.WriteStateAndPublishAsync(stream, operation) : tally.WriteStateAsync();
        });
        return tally.State.Operations.Count;
    }

    public Task RemindAsync() => this.RegisterOrUpdateReminder("tick", Period, Period);

    public Task ReceiveReminder(string reminderName, TickStatus status) =>
        ChangeAsync(() =>
        {
            tally.State.Reminders++;
            return tally.WriteStateAsync();
        });

    public async Task<Tally> ReadAsync()
    {
        await tally.ReadStateAsync();
        return tally.State;
    }

    private async Task ChangeAsync(Func<Task> change)
    {
        if (_mustRead)
            await tally.ReadStateAsync();

        _mustRead = true;
        _writes.Add(tally.State.Write = Guid.NewGuid());
        try
        {
            await change();
            _mustRead = false;
        }
        catch (GrainDbStorageException exception) when (exception.Outcome == Outcome.Unknown)
        {
            _writes.Remove(tally.State.Write);
            throw;
        }
        catch (InconsistentStateException)
        {
            if (_writes.Contains((await ReadAsync()).Write))
                Console.WriteLine($"{Alarm}: {this.GetGrainId()}");
            throw;
        }
    }
}
