using System.Diagnostics;
using GrainDb.Providers.Batches;

namespace GrainDb.Providers.Calls;

/// <summary>What one subscription of one activation has handled of its last delivery.</summary>
internal sealed class HandledEvents
{
    /// <summary>Far more than a delivery's longest pause between two attempts.</summary>
    private static readonly TimeSpan RememberedFor = TimeSpan.FromMinutes(10);

    /// <summary>For the key of each row, how many of its events are handled.</summary>
    private Dictionary<string, int> _counts = [];
    private Task _call = Task.CompletedTask;
    private long _endedAt;

    public bool IsOld => _call.IsCompleted && Stopwatch.GetElapsedTime(_endedAt) > RememberedFor;

    public async Task DeliverAsync(IIncomingGrainCallContext context, List<EventBatch> batches)
    {
        // In a reentrant grain, the repetition arrives while the handler still runs.
        while (!_call.IsCompleted && _counts.ContainsKey(batches[0].Key))
            await _call.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
            );

        // A call that begins at an earlier row comes whole. Else that row would be followed by none of its successors.
        var isRepetition = _counts.ContainsKey(batches[0].Key);
        foreach (var batch in batches)
            batch.Handled = isRepetition ? _counts.GetValueOrDefault(batch.Key) : 0;
        _counts = batches.ToDictionary(batch => batch.Key, batch => batch.Handled, StringComparer.Ordinal);
        await (_call = CallAsync(context, batches, _counts));
    }

    /// <summary>
    /// Returns false if <c>ResumeAsync</c> has replaced the handle meanwhile. The old one would drop the other events.
    /// </summary>
    private static async Task<bool> InvokeAsync(IIncomingGrainCallContext context, List<EventBatch> batches)
    {
        var (consumer, subscription) = (context.Request.GetTarget()!, context.Request.GetArgument(0)!);
        (EventBatch Batch, int Index)? rest = null;
        object? first = null;
        foreach (var batch in batches)
            batch.MayGive = index =>
            {
                var handle = OrleansStreams.HandleOf(consumer, subscription);
                if (!ReferenceEquals(first ??= handle, handle))
                    rest ??= (batch, index);
                return rest is null;
            };

        batches[0].WasOpened = false;
        await context.Invoke();
        if (context.Result is null && !batches[0].WasOpened && !DeliberateErrors.NeedsNoReceipt)
            throw new NoHandlerException();
        if (rest is not var (unfinished, handled))
            return true;

        foreach (var batch in batches.TakeWhile(each => !ReferenceEquals(each, unfinished)))
            batch.Handled = batch.Stored.Events.Count;
        unfinished.Handled = handled;
        return false;
    }

    private async Task CallAsync(
        IIncomingGrainCallContext context,
        List<EventBatch> batches,
        Dictionary<string, int> counts
    )
    {
        var whole = 0;
        try
        {
            while (!await InvokeAsync(context, batches)) { }
            whole = context.Result is null ? batches.Count : 0;
        }
        catch
        {
            // A handler of batches has taken all events before it began, so none is in it, and none counts.
            if (batches.Find(batch => batch.InHandler is not null) is { } failed)
                (whole, counts[failed.Key]) = (batches.IndexOf(failed), failed.InHandler!.Value);
            throw;
        }
        finally
        {
            foreach (var batch in batches.Take(whole))
                counts[batch.Key] = batch.Stored.Events.Count;
            _endedAt = Stopwatch.GetTimestamp();
        }
    }
}
