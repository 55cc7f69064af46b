using System.Diagnostics;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Calls;
using GrainDb.Providers.Subscribers;
using Orleans.Streams;

namespace GrainDb.Providers.Queues;

/// <summary>Brings a backlog's rows to one subscriber, in their order. It ends when it has caught up.</summary>
/// <remarks>
/// What must hold: it passes a row only when a handler has returned, the filter has left the row out, the row is
/// listed as skipped, or a new read no longer finds the subscription. A subscription that nobody resumes also passes a
/// row that its grain has taken, or that is listed, through another one.
/// </remarks>
internal sealed class SubscriberDelivery(Subscriber subscriber, StreamBacklog backlog, HeldQueue queue, RowMark start)
{
    private const int MaxRowsOfOneLoad = 512;
    private const int BytesOfOneLoad = 4 << 20;
    private const int MaxPauseSeconds = 30;
    private const int MaxPauseSecondsForClass = 5;

    private static readonly TimeSpan UnhandledStayFor = TimeSpan.FromDays(7);

    /// <summary>The grain and the subscription of a class, once they are known.</summary>
    private Subscriber? _found;

    /// <summary>It grows while the subscriber keeps up. One that fails holds no values.</summary>
    private int _rowsToLoad;
    private int _attempts;
    private long _passedAt = Stopwatch.GetTimestamp();
    private long _askedAt = Stopwatch.GetTimestamp();
    private Failure? _failure;
    private bool _awaitsAnswer;

    /// <summary>What the handler has left out of the last call.</summary>
    private OtherTypes? _leftOut;

    private enum Cause
    {
        /// <summary>No running silo has the subscriber's class.</summary>
        NoClass,

        /// <summary>This silo cannot read the events, or the stream's key fits no grain of the class.</summary>
        NotSent,
        NoHandler,
        NoClient,
        CallFailed,
    }

    /// <summary>It has settled the rows before this place.</summary>
    public RowMark Passed { get; private set; } = start;

    /// <summary>The position of the first row that it has not settled.</summary>
    public long Next => Passed.Position;

    /// <summary>The subscriber is owed the rows before this place.</summary>
    public required RowMark End { get; set; }

    public Task Running { get; private set; } = Task.CompletedTask;

    public TimeSpan Waited => Stopwatch.GetElapsedTime(_passedAt);

    private ProviderParts Provider => queue.Provider;

    private Subscriber To => _found ?? subscriber;

    private bool IsIdle => _failure?.Cause == Cause.NoHandler;

    /// <summary>The deliveries to all subscriptions that its grain has of this stream.</summary>
    private IEnumerable<SubscriberDelivery> OfSameGrain => backlog.Deliveries.Where(each => each.To.Grain == To.Grain);

    private int RowsOfOneCall => Math.Clamp(Provider.Options.BatchContainerBatchSize, 1, MaxRowsOfOneLoad);

    public void Start() => (Running = RunAsync()).Ignore();

    public void Report(int others)
    {
        if (Next < End.Position)
            queue.Log.SubscriberStands(
                backlog.Stream,
                (long)Waited.TotalSeconds,
                backlog.At(Next)?.Key ?? backlog.ParkedKeyOf(Next),
                To.Grain,
                To.Id,
                others,
                _failure?.Reason ?? (_awaitsAnswer ? "no response" : "none, because the silo waits for the database")
            );
    }

    private async Task RunAsync()
    {
        // One load serves a short backlog. Each further load would queue behind those of all other waiting streams.
        _rowsToLoad = Math.Max(RowsOfOneCall, QueueSweeper.RowsOfShortBacklog);
        while (Next < End.Position)
        {
            await queue.Work.UntilDoneAsync(
                "deliver an event",
                async ending =>
                {
                    await StepAsync();
                    if (_attempts > 0)
                        await Task.Delay(Pause(), ending);
                },
                backlog.Stream.StreamId
            );
        }

        backlog.Remove(subscriber);
    }

    private TimeSpan Pause()
    {
        var most = _failure?.Cause == Cause.NoClass ? MaxPauseSecondsForClass : MaxPauseSeconds;
        return Provider.Backoff?.Next(_attempts - 1)
            ?? TimeSpan.FromSeconds(Math.Min(most, Math.Pow(2, _attempts - 1)));
    }

    private async Task StepAsync()
    {
        if (subscriber.IsClass && !Provider.Classes.IsRunning(subscriber.Grain.Type))
        {
            Fail(Cause.NoClass, $"No silo has its class. {HowToRetire()}");
            await HasLeftAsync();
            return;
        }

        // A subscription that somebody else has ended keeps its handler, and would take a long backlog.
        if (_attempts == 0 && Stopwatch.GetElapsedTime(_askedAt) > Provider.Times.Retry && await HasLeftAsync())
            return;

        // When many catch up at once, each loads only the rows of one call.
        var room = Math.Max(RowsOfOneCall, (HeldQueue.MaxLoadedBytes - queue.LoadedBytes) / backlog.LargestBytes);
        var count = Math.Clamp(
            BytesOfOneLoad / backlog.LargestBytes,
            1,
            Math.Min(Math.Min(_rowsToLoad, room), End.Position - Next)
        );
        var bytes = count * backlog.LargestBytes;
        queue.LoadedBytes += bytes;
        try
        {
            // After a failure an operator may have deleted the row.
            await SettleAsync(await backlog.LoadAsync(Next, (int)count, mayUseCache: _attempts == 0));
        }
        finally
        {
            queue.LoadedBytes -= bytes;
        }
    }

    private async Task SettleAsync(LoadedRow?[] rows)
    {
        foreach (var some in rows.Chunk(RowsOfOneCall))
        {
            List<LoadedRow> owed = [.. some.OfType<LoadedRow>()];
            _leftOut = null;
            var after = (owed is [.., var last] ? last.Mark : Passed) with { Position = Next + some.Length };
            if (owed.Count == 0 || await TryDeliverAsync(owed))
                await UnlistAsync(owed);
            else
            {
                _rowsToLoad = _failure!.Cause == Cause.NotSent ? 1 : some.Length;
                if (await HasLeftAsync() || !await TrySkipAsync(owed, _failure))
                    return;
            }

            // No await lies between the last look at the other deliveries and Pass, so one finds itself the last.
            var open = backlog.Untaken is { HasAny: true } ? some.OfType<LoadedRow>().ToList() : null;
            while (open?.Find(IsLastToPass) is { } row)
            {
                await ListUntakenAsync(row);
                open.Remove(row);
            }

            Pass(after);
        }

        _rowsToLoad = Math.Clamp(2 * _rowsToLoad, RowsOfOneCall, MaxRowsOfOneLoad);
    }

    private void Pass(RowMark next)
    {
        (Passed, _attempts, _passedAt) = (next, 0, Stopwatch.GetTimestamp());

        // Else each event would wait anew for a subscription that nobody resumes.
        if (!IsIdle)
            _failure = null;
        backlog.NoteProgress();
    }

    private void Fail(Cause cause, string reason, long? since = null)
    {
        since = _failure?.Cause == cause ? _failure.Since : since;
        _failure = new(cause, reason, since ?? Stopwatch.GetTimestamp());
        _attempts++;
    }

    private async Task<bool> HasLeftAsync()
    {
        _askedAt = Stopwatch.GetTimestamp();
        var end = End; // the read says nothing about rows that arrive during it
        if (await queue.Subscribers.HasAsync(backlog.Stream, subscriber))
            return false;
        Pass(end);
        return true;
    }

    /// <summary>Also removes the rows that are not for this subscriber from the list.</summary>
    private async Task<bool> TryDeliverAsync(List<LoadedRow> rows)
    {
        queue.Ending.ThrowIfCancellationRequested();
        long? sentAt = null;
        try
        {
            if (subscriber.IsClass && (_found is null || _attempts > 0))
                _found = await FindGrainAsync();
            var batches = rows.Where(row => StreamKeys.IsFor(row.Key, To.Id)).Select(BatchOf).Where(IsWanted).ToList();
            if (batches.Count < rows.Count)
                LeaveOut(rows, row => !batches.Exists(batch => batch.Key == row.Key));
            if (batches.Count == 0)
                return true;

            sentAt = Stopwatch.GetTimestamp();
            _awaitsAnswer = true;
            _leftOut = await CallAsync(rows, batches);
            if (_leftOut is not null || backlog.HasSeveralSubscribers)
            {
                foreach (var (row, batch) in rows.Zip(batches))
                    (backlog.Untaken ??= new()).Add(To, row, batch.Stored, _leftOut);
            }

            if (backlog.ReceiptsOf(To.Grain) is { } receipts)
                rows.ForEach(receipts.Add);
            Provider.Metrics.CountSent(Provider.Name, batches.Count);
            _failure = null;
            return true;
        }
        catch (Exception exception) when (!queue.Ending.IsCancellationRequested)
        {
            if (sentAt is null)
                queue.Log.Trouble(
                    exception is InvalidDataException ? "load an event" : "find a subscriber's grain",
                    exception,
                    backlog.Stream.StreamId,
                    rows[0].Stored.Key
                );

            // The time for a delivery includes its first call. The patience with an absence begins when that is known.
            var cause = sentAt is null ? Cause.NotSent : CauseOf(exception);
            Fail(cause, $"{exception.GetType().Name}: {exception.Message}", cause == Cause.CallFailed ? sentAt : null);
            return false;
        }
        finally
        {
            _awaitsAnswer = false;
        }
    }

    private void LeaveOut(List<LoadedRow> rows, Predicate<LoadedRow> isUnwanted)
    {
        if (backlog.ReceiptsOf(To.Grain) is { HasOneFilter: true } receipts)
            rows.FindAll(isUnwanted).ForEach(receipts.Add);
        rows.RemoveAll(isUnwanted);
    }

    private EventBatch BatchOf(LoadedRow row) =>
        new(row.Key, Provider.Rows.Decode(row.Stored), row.Token) { AsksForOtherTypes = true };

    /// <summary>A repetition gets its own objects, because the first call may still have these.</summary>
    private Task<OtherTypes?> CallAsync(List<LoadedRow> rows, List<EventBatch>? unsent)
    {
        return PatientCall.RunAsync(
            SendAsync,
            () => Provider.Orleans.ProbeAsync(To.Grain, To.Id, BatchOf(rows[0])),
            Provider.ResponseTimeout,
            queue.Ending
        );

        Task<OtherTypes?> SendAsync(CancellationToken abandoned)
        {
            List<IBatchContainer> batches = [.. unsent ?? rows.ConvertAll(BatchOf)];
            unsent = null;
            var timeout = Provider.TimeoutAfter(
                _failure is { Cause: Cause.CallFailed } failure
                    ? Stopwatch.GetElapsedTime(failure.Since)
                    : TimeSpan.Zero
            );
            return Provider.Orleans.DeliverAsync(To.Grain, To.Id, backlog.Stream, batches, timeout, abandoned);
        }
    }

    /// <summary>A grain's handler can also fail because it has called a client that has gone.</summary>
    private Cause CauseOf(Exception exception) =>
        exception switch
        {
            NoHandlerException => Cause.NoHandler,
            ClientNotAvailableException when To.Grain.IsClient() => Cause.NoClient,
            _ => Cause.CallFailed,
        };

    private async Task<Subscriber> FindGrainAsync() =>
        (await Provider.Orleans.Implicit.GetAllSubscriptions(backlog.Stream)).Find(each =>
            each.GrainId.Type == subscriber.Grain.Type
        )
            is { } found
            ? new(found.SubscriptionId, found.GrainId)
            : throw new OrleansException($"The running class does not subscribe to this stream. {HowToRetire()}");

    private string HowToRetire() =>
        $"If it is retired, delete the row '{Provider.Rows.Keys.ImplicitOf(subscriber.Grain.Type)}'.";

    /// <summary>As in Orleans, a filter that throws leaves nothing out.</summary>
    private bool IsWanted(EventBatch batch)
    {
        try
        {
            return Provider.Filter is not { } filter
                || To.IsFilterLost
                || batch.Stored.Events.Exists(each => filter.ShouldDeliver(backlog.Stream, each, To.Filter!));
        }
        catch (Exception exception)
        {
            queue.Log.Trouble("filter an event", exception);
            return true;
        }
    }

    /// <summary>A skipped event leaves its list only when its subscriber has taken the repetition.</summary>
    private async Task UnlistAsync(List<LoadedRow> delivered)
    {
        foreach (var row in delivered)
        {
            if (StreamKeys.RepeatedBy(row.Key) is { } id && _leftOut?.Events.ContainsKey(row.Key) != true)
                await Provider.Skipped.DeleteAsync(id, queue.Ending);
        }
    }

    /// <summary>
    /// A subscriber that fails does not count, because its subscription may end before it sees the row.
    /// </summary>
    private bool IsLastToPass(LoadedRow row) =>
        !backlog.Deliveries.Any(other =>
            other != this && other._failure is null && other.Next <= row.Position && row.Position < other.End.Position
        );

    /// <summary>The subscriber's silo logs each pair of types once, so this does not log each event.</summary>
    private async Task ListUntakenAsync(LoadedRow row)
    {
        foreach (var (each, reason) in backlog.Untaken!.Find(row, Provider.Rows.Decode(row.Stored)).ToList())
        {
            // A program that ignores a type on purpose would fill the list.
            var lifetime = IsRepetition(row) ? default(TimeSpan?) : UnhandledStayFor;
            await Provider.Skipped.AddAsync(row, each, reason, lifetime, queue.Ending);
            await TellAsync(() =>
                Provider.FailureHandler.OnDeliveryFailure(
                    GuidId.GetGuidId(each.Id),
                    Provider.Name,
                    backlog.Stream,
                    row.Token
                )
            );
        }
    }

    private async Task<bool> TrySkipAsync(List<LoadedRow> rows, Failure failure)
    {
        var (lasted, limit) = (Stopwatch.GetElapsedTime(failure.Since), Provider.Options.MaxEventDeliveryTime);
        var (isLate, isAway) = (limit > TimeSpan.Zero && lasted >= limit, lasted >= Provider.Times.Patience);
        var givesUp = failure.Cause switch
        {
            Cause.CallFailed => isLate,
            Cause.NoHandler => isLate || isAway,
            Cause.NoClient => isAway,
            _ => false,
        };
        if (!givesUp)
            return false;

        if (IsIdle && backlog.ReceiptsOf(To.Grain) is { } receipts && !rows.Exists(IsRepetition))
            return await TrySkipOnceAsync(rows, failure, receipts);

        foreach (var row in rows)
            await ListAsync(row, failure);
        return !await EndsSubscriptionAsync(failure, rows[0].Token) || !await HasLeftAsync();
    }

    /// <summary>For an idle subscription of a grain that has others: lists only what the grain has missed.</summary>
    private async Task<bool> TrySkipOnceAsync(List<LoadedRow> rows, Failure failure, GrainReceipts receipts)
    {
        if (
            OfSameGrain.Any(other =>
                !other.IsIdle && other.Next <= rows[^1].Position && other.Next < other.End.Position
            )
        )
            return false;
        if (Provider.IsFirstReportOf(To.Grain, backlog.Stream))
            queue.Log.IdleSubscriptions(To.Grain, OfSameGrain.Count(each => each.IsIdle), backlog.Stream);

        var hasListed = false;
        foreach (var row in rows)
            hasListed |= await receipts.ListOnceAsync(row, () => ListAsync(row, failure));
        return !hasListed || !await EndsSubscriptionAsync(failure, rows[0].Token);
    }

    private async Task ListAsync(LoadedRow row, Failure failure)
    {
        // A grain that never resumes would fill the list.
        var lifetime = failure.Cause == Cause.NoHandler && !IsRepetition(row) ? UnhandledStayFor : default(TimeSpan?);
        var id = await Provider.Skipped.AddAsync(row, To, failure.Reason, lifetime, queue.Ending);
        queue.Log.Skipped(To.Grain, backlog.Stream, id, failure.Reason);
    }

    private static bool IsRepetition(LoadedRow row) => StreamKeys.RepeatedBy(row.Key) is not null;

    /// <summary>Tells the subscriber and the failure handler of skipped rows, as Orleans does.</summary>
    private async Task<bool> EndsSubscriptionAsync(Failure failure, StreamSequenceToken token)
    {
        var (id, handler) = (GuidId.GetGuidId(To.Id), Provider.FailureHandler);
        if (failure.Cause == Cause.NoClient)
        {
            await Provider.Orleans.Explicit.UnregisterConsumer(id, backlog.Stream);
            return true;
        }

        var message = $"An event of the stream {backlog.Stream} was skipped. {failure.Reason}";
        if (failure.Cause == Cause.CallFailed)
            await TellAsync(() =>
                Provider.Orleans.TellErrorAsync(To.Grain, To.Id, new StreamEventDeliveryFailureException(message))
            );
        await TellAsync(() => handler.OnDeliveryFailure(id, Provider.Name, backlog.Stream, token));
        if (failure.Cause != Cause.CallFailed || !handler.ShouldFaultSubsriptionOnError || subscriber.IsClass)
            return false;

        await TellAsync(() =>
            Provider.Orleans.TellErrorAsync(To.Grain, To.Id, new FaultedSubscriptionException(message))
        );
        return await Provider.Orleans.Explicit.FaultSubscription(backlog.Stream, id);
    }

    /// <summary>The list has the event, so a notice may fail.</summary>
    private static async Task TellAsync(Func<Task> notice) =>
        await Task.Run(notice, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <param name="Cause">Why the last attempt failed.</param>
    /// <param name="Reason">The same, for a person.</param>
    /// <param name="Since">The timestamp since which all attempts have failed for that cause.</param>
    private sealed record Failure(Cause Cause, string Reason, long Since);
}
