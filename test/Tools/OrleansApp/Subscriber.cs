using Orleans.Streams;

namespace GrainDb.OrleansApp;

public interface ISubscriber : IGrainWithStringKey
{
    /// <summary>Subscribes, and is busy from its answer on.</summary>
    Task<bool> JoinAsync(string stream, int seed, TimeSpan busy);
    Task StayBusyAsync(TimeSpan time);
    Task<bool> LeaveAsync();
    Task<List<long>> ReadAsync();
}

[GenerateSerializer]
public sealed class Subscription
{
    [Id(0)]
    public string? Stream { get; set; }

    /// <summary>Decides which events take long and which fail.</summary>
    [Id(1)]
    public int Seed { get; set; }

    /// <summary>The events, in the order in which each was first handled.</summary>
    [Id(2)]
    public List<long> Heard { get; set; } = [];

    [Id(3)]
    public bool HasLeft { get; set; }
}

/// <summary>A subscriber that is sometimes slow, and sometimes throws.</summary>
public sealed class Subscriber([PersistentState("subscription")] IPersistentState<Subscription> stored)
    : Grain,
        ISubscriber
{
    public const string Streams = "numbers";

    /// <summary>The seed of a subscriber that throws for every event.</summary>
    public const int Broken = -1;

    public static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(3);

    private readonly HashSet<long> _failed = [];

    private IAsyncStream<long> Stream => this.GetStreamProvider(Streams).GetStream<long>(Streams, stored.State.Stream!);

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        foreach (var handle in stored.State.Stream is null ? [] : await Stream.GetAllSubscriptionHandles())
            await handle.ResumeAsync(HandleAsync);
    }

    public async Task<bool> JoinAsync(string stream, int seed, TimeSpan busy)
    {
        await ChangeAsync(state => (state.Stream, state.Seed) = (stream, seed));
        try
        {
            await Stream.SubscribeAsync(HandleAsync);
        }
        catch (OrleansException)
        {
            // It may be stored all the same. Then events reach this activation before it has a handler.
            if (await Stream.GetAllSubscriptionHandles() is not [var handle])
                throw;
            this.RegisterGrainTimer(() => handle.ResumeAsync(HandleAsync), ResponseTimeout, Timeout.InfiniteTimeSpan);
        }

        this.AsReference<ISubscriber>().StayBusyAsync(busy).Ignore();
        return true;
    }

    public Task StayBusyAsync(TimeSpan time) => Task.Delay(time);

    public async Task<bool> LeaveAsync()
    {
        await ChangeAsync(state => state.HasLeft = true);
        foreach (var handle in await Stream.GetAllSubscriptionHandles())
            await handle.UnsubscribeAsync();
        return true;
    }

    public Task<List<long>> ReadAsync() => Task.FromResult(stored.State.Heard);

    private async Task HandleAsync(long number, StreamSequenceToken? token)
    {
        if (stored.State.HasLeft)
            return;
        var luck = new Random(unchecked((stored.State.Seed * 7919) + (int)number)).Next(200);
        if (stored.State.Seed == Broken || luck == 0 || (luck <= 6 && _failed.Add(number)))
            throw new InvalidOperationException($"event {number} fails");
        if (luck >= 197)
            await Task.Delay(ResponseTimeout * 1.25);
        if (!stored.State.Heard.Contains(number))
            await ChangeAsync(state => state.Heard.Add(number));
    }

    private async Task ChangeAsync(Action<Subscription> change)
    {
        try
        {
            change(stored.State);
            await stored.WriteStateAsync();
        }
        catch
        {
            DeactivateOnIdle();
            throw;
        }
    }
}
