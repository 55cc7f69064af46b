using Orleans.Concurrency;
using Orleans.EventSourcing;

namespace GrainDb.Providers.Tests.Events;

public interface ILedger : IGrainWithStringKey
{
    /// <summary>Raises each group by one call. Returns the version after the confirmation.</summary>
    Task<int> AddGroupsAsync(string[][] groups);
    Task<bool> TryAddAsync(string text);
    Task<bool> TryAddAndClearAsync(string text);
    Task AddAndLeaveAsync(string text);
    Task<LedgerView> ReadAsync();
    Task<string[]> ListAsync(int after, int last);
    Task<bool> HasUnconfirmedAsync();
    Task ClearAsync();
    Task LeaveAsync();
}

/// <summary>The state, and how many events and connection issues the activation has seen.</summary>
[GenerateSerializer]
public sealed record LedgerView(string[] Texts, int Secrets, int Applied, int Issues);

[GenerateSerializer]
public abstract record LedgerEvent;

[GenerateSerializer]
public sealed record Booked(string Text) : LedgerEvent;

[GenerateSerializer]
public sealed class LedgerState
{
    [Id(0)]
    public List<string> Texts { get; set; } = [];

    /// <summary>JSON does not restore it.</summary>
    [Id(1)]
    public int Secrets { get; private set; }

    public void Apply(Booked booked)
    {
        ArgumentOutOfRangeException.ThrowIfEqual(booked.Text, "poison", nameof(booked));
        Secrets += booked.Text == "secret" ? 1 : 0;
        Texts.Add(booked.Text);
    }
}

[Reentrant]
public sealed class Ledger : JournaledGrain<LedgerState, LedgerEvent>, ILedger
{
    private int _applied;
    private int _issues;

    public async Task<int> AddGroupsAsync(string[][] groups)
    {
        foreach (var group in groups)
        {
            if (group is [var only])
                RaiseEvent(new Booked(only));
            else
                RaiseEvents(group.Select(text => new Booked(text)));
        }

        await ConfirmEvents();
        return Version;
    }

    public Task<bool> TryAddAsync(string text) => RaiseConditionalEvents([new Booked(text)]);

    public async Task<bool> TryAddAndClearAsync(string text)
    {
        var added = RaiseConditionalEvent(new Booked(text));
        await ClearLogAsync();
        return await added;
    }

    public Task AddAndLeaveAsync(string text)
    {
        RaiseEvent(new Booked(text));
        return LeaveAsync();
    }

    public async Task<LedgerView> ReadAsync()
    {
        await RefreshNow();
        return new([.. State.Texts], State.Secrets, _applied, _issues);
    }

    public async Task<string[]> ListAsync(int after, int last) =>
        [.. (await RetrieveConfirmedEvents(after, last)).Select(each => ((Booked)each).Text)];

    public Task<bool> HasUnconfirmedAsync() => Task.FromResult(UnconfirmedEvents.Any());

    public Task ClearAsync() => ClearLogAsync();

    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    protected override void TransitionState(LedgerState state, LedgerEvent @event)
    {
        _applied++;
        base.TransitionState(state, @event);
    }

    protected override void OnConnectionIssue(ConnectionIssue issue) => _issues++;
}
