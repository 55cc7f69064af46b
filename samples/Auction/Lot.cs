namespace Auction;

[GenerateSerializer]
public sealed record Bid(string Bidder, int Amount);

[GenerateSerializer]
public sealed record LotState
{
    [Id(0)]
    public DateTimeOffset? ClosesAt { get; init; }

    [Id(1)]
    public Bid[] Bids { get; init; } = [];

    [Id(2)]
    public bool IsClosed { get; init; }

    [Id(3)]
    public string? Winner { get; init; }
}

public interface ILot : IGrainWithStringKey
{
    Task<LotState> OpenAsync(TimeSpan duration);

    /// <summary>Returns why the bid is refused; null if it counts. It can be repeated after a failure.</summary>
    Task<string?> BidAsync(Bid bid);

    Task<LotState> GetAsync();
}

/// <summary>An ordinary grain: nothing here names GrainDb.</summary>
public sealed partial class Lot([PersistentState("lot")] IPersistentState<LotState> lot, ILogger<Lot> logger)
    : Grain,
        ILot,
        IRemindable
{
    public async Task<LotState> OpenAsync(TimeSpan duration)
    {
        if (lot.RecordExists)
            return lot.State;

        // The reminder comes first, so that a crash leaves no lot that never closes.
        var closesAt = DateTimeOffset.UtcNow + duration;
        await this.RegisterOrUpdateReminder("close", duration, TimeSpan.FromMinutes(1));
        await SaveAsync(new() { ClosesAt = closesAt });
        return lot.State;
    }

    public async Task<string?> BidAsync(Bid bid)
    {
        if (lot.State.Bids.Contains(bid))
            return null;
        if (!lot.RecordExists || lot.State.IsClosed || DateTimeOffset.UtcNow >= lot.State.ClosesAt)
            return "the lot is not open";
        var highest = lot.State.Bids.LastOrDefault()?.Amount ?? 0;
        if (bid.Amount <= highest)
            return $"bid more than {highest}";

        await SaveAsync(lot.State with { Bids = [.. lot.State.Bids, bid] });
        return null;
    }

    public Task<LotState> GetAsync() => Task.FromResult(lot.State);

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        if (lot is { RecordExists: true, State.IsClosed: false })
        {
            await SaveAsync(lot.State with { IsClosed = true, Winner = lot.State.Bids.LastOrDefault()?.Bidder });
            LogClosed(GrainContext.GrainId);
        }

        if (await this.GetReminder(reminderName) is { } reminder)
            await this.UnregisterReminder(reminder);
    }

    private async Task SaveAsync(LotState next)
    {
        try
        {
            lot.State = next;
            await lot.WriteStateAsync();
        }
        catch
        {
            DeactivateOnIdle(); // the next call finds what is really stored
            throw;
        }
    }

    [LoggerMessage(LogLevel.Information, "{Lot} is closed")]
    private partial void LogClosed(GrainId lot);
}
