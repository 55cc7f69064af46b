using GrainDb.Providers.Journals;
using Orleans.EventSourcing;
using Orleans.EventSourcing.Common;
using Orleans.Storage;

namespace GrainDb.Providers.Views;

internal sealed class Raised<TEvent> : SubmissionEntry<TEvent>
{
    /// <summary>Numbers the activation's calls that raise events. The events of one call commit together.</summary>
    public long Call { get; init; }

    /// <summary>It was raised while the log was being cleared, so Orleans has dropped it.</summary>
    public bool IsDropped { get; set; }
}

/// <summary>Connects Orleans' queue of raised events to the log. Its worker runs one read or write at a time.</summary>
/// <remarks>
/// Orleans' class assumes that a write takes the whole queue and never fails for good. Neither holds here, so this one
/// implements the grain's calls again, around those of its base.
/// </remarks>
internal sealed class EventAdaptor<TView, TEvent>(
    ILogViewAdaptorHost<TView, TEvent> host,
    TView initial,
    ILogConsistencyProtocolServices services,
    ConfirmedView<TView, TEvent> view,
    Attempts attempts
) : PrimaryBasedLogViewAdaptor<TView, TEvent, Raised<TEvent>>(host, initial, services), ILogViewUpdate<TEvent>
    where TView : class, new()
    where TEvent : class
{
    private long _calls;
    private Raised<TEvent>? _newest;
    private bool _isInRange;
    private bool _hasRead;

    void ILogViewUpdate<TEvent>.SubmitRange(IEnumerable<TEvent> entries) => RaiseTogether(entries, SubmitRange);

    Task<bool> ILogViewUpdate<TEvent>.TryAppendRange(IEnumerable<TEvent> entries)
    {
        var result = Task.FromResult(true);
        RaiseTogether(entries, events => result = TryAppendRange(events));
        return result;
    }

    Task ILogViewUpdate<TEvent>.ConfirmSubmittedEntries() => ConfirmAsync(ConfirmSubmittedEntries());

    Task ILogViewUpdate<TEvent>.Synchronize() => ConfirmAsync(Synchronize());

    /// <summary>Orleans passes the last version as <paramref name="length"/>.</summary>
    public override async Task<IReadOnlyList<TEvent>> RetrieveLogSegment(int fromVersion, int length)
    {
        try
        {
            return await view.ListAsync(fromVersion, to: length);
        }
        catch (Exception exception) when (exception is GrainDbStorageException or InvalidDataException)
        {
            throw attempts.ForCaller(exception, mayHaveWritten: false);
        }
    }

    protected override void InitializeConfirmedView(TView initialstate) => view.State = initialstate;

    protected override TView LastConfirmedView() => view.State;

    protected override int GetConfirmedVersion() => view.Count;

    protected override Raised<TEvent> MakeSubmissionEntry(TEvent entry)
    {
        attempts.ThrowIfFailed();
        return _newest = new() { Entry = entry, Call = _isInRange ? _calls : ++_calls };
    }

    protected override Task ReadAsync()
    {
        _hasRead = true;
        return RunAsync(view.RefreshAsync);
    }

    protected override async Task<int> WriteAsync()
    {
        var queue = GetCurrentBatchOfUpdates();
        var groups = queue.GroupBy(
            each => each.Call,
            (_, call) => call.Select(each => view.Encode(each.Entry)).ToArray()
        );
        Append? append = null;
        var written = 0;
        await RunAsync(async () =>
        {
            // All attempts send the same append, so that a later one recognizes an earlier one's events.
            append ??= Append.Pack(groups).First();
            if (await view.TryAppendAsync(append, queue.Take(append.Events.Count).Select(each => each.Entry)))
                written = append.Events.Count;
        });

        if (written == 0)
            await ReadAsync();
        else if (written < queue.Length)
            SubmitRange([]); // gives Orleans' worker another round, for the rest
        return written;
    }

    protected override async Task ClearPrimaryLogAsync(CancellationToken cancellationToken)
    {
        var before = _calls;
        if (!_hasRead)
            await ReadAsync();
        await RunAsync(view.ClearAsync);
        AnswerConditionalEvents(promise => promise.TrySetResult(false));
        foreach (var each in GetCurrentBatchOfUpdates())
            each.IsDropped = each.Call > before;
        _newest = null;
    }

    private void RaiseTogether(IEnumerable<TEvent> entries, Action<TEvent[]> raise)
    {
        var events = entries.ToArray();
        if (events.Any(each => each is null))
            throw new ArgumentException("An event is null.", nameof(entries));
        if (events.Length == 0)
            return;

        // OnTentativeStateChanged can raise events in the middle of a range.
        var wasInRange = _isInRange;
        (_calls, _isInRange) = (wasInRange ? _calls : _calls + 1, true);
        try
        {
            raise(events);
        }
        finally
        {
            _isInRange = wasInRange;
        }
    }

    /// <summary>Waits for as many rounds of the worker as the events that are raised so far need.</summary>
    private async Task ConfirmAsync(Task round)
    {
        var (last, newest) = (_calls, _newest);
        try
        {
            await round;
            while (attempts.Failure is null && GetCurrentBatchOfUpdates() is [var first, ..] && first.Call <= last)
                await ConfirmSubmittedEntries();
        }
        catch (OrleansException) when (attempts.Failure is not null)
        {
            // The worker has turned the failure into text.
        }

        attempts.ThrowIfFailed();
        if (newest is { IsDropped: true })
            throw new InconsistentStateException(
                $"Grain {Services.GrainId} raised events while its log was being cleared. They are not stored."
            );
    }

    private async Task RunAsync(Func<Task> work)
    {
        try
        {
            await attempts.RunAsync(work);
        }
        catch (Exception failure)
        {
            AnswerConditionalEvents(promise => promise.TrySetException(failure));
            throw;
        }
    }

    /// <summary>Orleans would let their callers wait for ever after a failure or a clearing.</summary>
    private void AnswerConditionalEvents(Action<TaskCompletionSource<bool>> answer)
    {
        foreach (var each in GetCurrentBatchOfUpdates().Where(each => each.ResultPromise is not null))
        {
            answer(each.ResultPromise);
            each.ResultPromise = null!;
        }
    }
}
