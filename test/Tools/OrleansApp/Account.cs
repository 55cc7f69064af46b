using Orleans.EventSourcing;
using Orleans.Placement;

namespace GrainDb.OrleansApp;

public interface IAccount : IGrainWithStringKey
{
    /// <summary>Raises so many equal events together. Returns the number of the last one.</summary>
    Task<int> DepositAsync(long amount, int times);

    [ResponseTimeout("00:03:00")]
    Task FillAsync(int events);
    Task<Statement> ReadAsync();
}

[GenerateSerializer]
public sealed record Deposit(long Amount);

[GenerateSerializer]
public sealed record Statement(long Sum, long[] Amounts);

[GenerateSerializer]
public sealed class Balance
{
    [Id(0)]
    public long Sum { get; set; }
}

/// <summary>An event-sourced grain on the silo's default provider.</summary>
[PreferLocalPlacement]
public sealed class Account : JournaledGrain<Balance, Deposit>, IAccount
{
    public async Task<int> DepositAsync(long amount, int times)
    {
        RaiseEvents(Enumerable.Repeat(new Deposit(amount), times));
        await ConfirmEvents();
        return Version;
    }

    public Task FillAsync(int events)
    {
        for (var count = Version; count < events; count++)
            RaiseEvent(new Deposit(1));
        return ConfirmEvents();
    }

    public async Task<Statement> ReadAsync()
    {
        await RefreshNow();
        return new(State.Sum, [.. (await RetrieveConfirmedEvents(0, Version)).Select(each => each.Amount)]);
    }

    protected override void TransitionState(Balance state, Deposit @event) => state.Sum += @event.Amount;
}
