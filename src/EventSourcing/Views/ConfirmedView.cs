using GrainDb.Client;
using GrainDb.Providers.Journals;
using GrainDb.Providers.Rows;
using GrainDb.Providers.Storage;
using Orleans.Storage;

namespace GrainDb.Providers.Views;

/// <summary>An activation's state, and the head of the log from which it follows.</summary>
/// <remarks>
/// Both change together, after the last await of a method. So a reentrant grain never sees half an append, and a method
/// that has failed can be called again.
/// </remarks>
internal sealed class ConfirmedView<TView, TEvent>(
    Journal journal,
    Snapshots<TView> snapshots,
    StateFormat format,
    Func<TView, TEvent, bool> tryApply
)
    where TView : class, new()
    where TEvent : class
{
    private Head _head = Head.Absent;

    public required OldLog<TView, TEvent> OldLog { get; init; }

    public required bool ChecksEvents { get; init; }

    public TView State { get; set; } = null!;

    public int Count => _head.End.Count;

    public Blob Encode(TEvent raised) =>
        Encode(
            raised,
            StoredAs.Event,
            "Change the event's class. Choose another GrainStorageSerializer only for a provider that has no events "
                + "yet, because it could not read them. With the option CheckEvents = false the event is stored, "
                + "but it comes back changed or cannot be read."
        );

    public async Task RefreshAsync()
    {
        await snapshots.Written;
        if (Count == 0)
        {
            await LoadAsync();
            return;
        }

        List<TEvent> events = [];
        Advance(await journal.ReadAsync(_head.End, row => events.Add(Decode(row))) ?? throw Replaced(), events);
    }

    /// <returns>False after a conflict.</returns>
    public async Task<bool> TryAppendAsync(Append append, IEnumerable<TEvent> events)
    {
        await snapshots.Written;
        if (await journal.AppendAsync(_head, append) is not { } head)
            return false;
        Advance(head, events);
        return true;
    }

    public async Task<IReadOnlyList<TEvent>> ListAsync(int from, int to) =>
        from == to ? [] : (await journal.ListAsync(_head, from, to) ?? throw Replaced()).ConvertAll(Decode);

    /// <summary>Orleans then sets the initial state.</summary>
    public async Task ClearAsync()
    {
        _head = await journal.ClearAsync(_head)
            ?? throw new InconsistentStateException(
                $"The log of grain {journal.Grain} has changed since this activation read or wrote it."
            );
        snapshots.Reset();
    }

    /// <summary>Unlike a snapshot, an event cannot be made again.</summary>
    private Blob Encode(TEvent raised, StoredAs kind, string remedy)
    {
        var value = format.Encode(raised);
        return ChecksEvents && format.FindLoss(raised, value, kind) is { } loss
            ? throw new InvalidDataException($"An event is refused. {loss} {remedy}")
            : value;
    }

    private async Task LoadAsync()
    {
        // All events are checked before the first is written.
        await journal.MigrateAsync(async () =>
            (await OldLog.ReadAsync()).ConvertAll(each => Encode(each, StoredAs.Copy, StateMigration.KeepSerializer))
        );
        if (await snapshots.ReadAsync() is { } snapshot)
        {
            if (await TryReplayAsync(snapshot.State, snapshot.Position))
                return;
            snapshots.Reject("The log no longer has its events.");
        }

        await TryReplayAsync(new(), Position.Start);
    }

    /// <summary>The grain cannot see this state yet. So each page is applied as it comes, and none is kept.</summary>
    private async Task<bool> TryReplayAsync(TView state, Position after)
    {
        if (await journal.ReadAsync(after, row => Apply(state, Decode(row))) is not { } head)
            return false;
        State = state;
        Advance(head, []);
        return true;
    }

    private void Advance(Head head, IEnumerable<TEvent> events)
    {
        foreach (var each in events)
            Apply(State, each);
        _head = head;
        snapshots.WriteIfDue(State, head);
    }

    private void Apply(TView state, TEvent stored)
    {
        if (!tryApply(state, stored))
            snapshots.StateLacksEvent = true;
    }

    private TEvent Decode(Row row)
    {
        try
        {
            return format.Decode<TEvent>(row.Value) ?? throw new InvalidDataException("It is null.");
        }
        catch (Exception exception)
        {
            throw new InvalidDataException($"Cannot read the event '{row.Key}': {exception.Message}", exception);
        }
    }

    private InconsistentStateException Replaced() =>
        new(
            $"The log of grain {journal.Grain} no longer has the events that this activation knows. "
                + "It was cleared, or the database has lost writes."
        );
}
