using GrainDb.Engine.Catalog;
using GrainDb.Engine.Feeds;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Builds an index, and keeps it up with the changes of its keys (docs/protocols/indexes.md). Several can run for one
/// index, and each can stop at any point. Rounds must not overlap; any thread may call <see cref="CatchUpAsync"/>.
/// </summary>
internal sealed class Indexer(CatalogIndex index, IndexContext context)
{
    /// <summary>Far below the shortest retention, so that the snapshots that the row names stay readable.</summary>
    private static readonly TimeSpan SaveEvery = TimeSpan.FromSeconds(10);

    /// <summary>Pauses let many changes share a transaction. A query ends them.</summary>
    private static readonly TimeSpan BusyPause = TimeSpan.FromMilliseconds(100),
        IdlePause = TimeSpan.FromSeconds(1);

    /// <summary>A step asks every range, so a build does not take one for each page.</summary>
    private static readonly TimeSpan BuildBetweenSteps = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// A split or an election fails rounds for a moment. After this time, queries do not wait any more.
    /// </summary>
    private static readonly TimeSpan StalledAfter = TimeSpan.FromSeconds(2);

    private static readonly Backoff AfterFailures = new(TimeSpan.FromMilliseconds(20), TimeSpan.FromSeconds(2));

    private readonly Lock _gate = new();
    private readonly Signal _asked = new(),
        _advanced = new();
    private Timestamp _wanted;
    private volatile IndexProgress? _progress;
    private volatile bool _hasEnded,
        _isStalled;
    private long _failingSince;
    private long _passedKeys;
    private EntryWriter? _writer;

    /// <summary>The version of the row to which the progress belongs.</summary>
    private Timestamp _version;

    /// <summary>
    /// When it last tried to save, or failed to widen or sweep. A full disk must not fail each round.
    /// </summary>
    private Timestamp _savedAt,
        _widenFailedAt,
        _sweepFailedAt;

    /// <summary>When a step has last passed a large deletion.</summary>
    private Timestamp _passedAt;

    /// <summary>A task stays attached to its signal until that is raised, so idle rounds share one.</summary>
    private Task _nextQuestion = Task.CompletedTask;

    public CatalogIndex Index => index;

    /// <summary>Null until it has read its row.</summary>
    public IndexProgress? Progress => _progress;

    /// <summary>The rounds that have failed since the last one that did not.</summary>
    public int FailedRounds { get; private set; }

    private Timestamp Wanted
    {
        get
        {
            lock (_gate)
                return _wanted;
        }
    }

    /// <summary>Answers <see cref="IKeyRange.CatchUpAsync"/>. All who wait share the next step.</summary>
    public async ValueTask<IndexProgress> CatchUpAsync(IndexCatchUp request)
    {
        var budget = new TimeBudget(context.Time, request.Wait);
        for (var isLate = false; !_hasEnded; )
        {
            var advanced = _advanced.NextAsync();
            if (
                _progress is { } now
                && (!now.IsBuilt || request.AtLeast.IsZero || now.Shows(request.AtLeast) || isLate || _isStalled)
            )
                return now;

            // The ranges would refuse a timestamp of a wrong clock, and so fail the step for all.
            if (isLate || !context.Clock.TryReceive(request.AtLeast))
                break;
            lock (_gate)
                _wanted = Timestamp.Later(_wanted, request.AtLeast);
            _asked.Raise();
            await advanced.WaitAsync(budget.Left, context.Time).Quietly();
            isLate = !advanced.IsCompleted || budget.IsOver;
        }

        return IndexProgress.Failed(Failure.NotApplied(ErrorCode.Unavailable, "the indexer cannot respond now"));
    }

    /// <summary>Sends those who wait on to the next indexer.</summary>
    public void End()
    {
        _hasEnded = true;
        _advanced.Raise();
    }

    /// <summary>Takes one step, and pauses until the next is due.</summary>
    /// <returns>Why it has failed; null if it has not.</returns>
    public async Task<Failure?> RoundAsync(CancellationToken stopping)
    {
        try
        {
            var pause = await StepAsync(stopping);
            (FailedRounds, _isStalled) = (0, false);
            if (_nextQuestion.IsCompleted)
                _nextQuestion = _asked.NextAsync();
            if (pause > TimeSpan.Zero && Wanted <= _progress!.Done)
                await _nextQuestion.WaitAsync(pause, context.Time, stopping).Quietly();
            return null;
        }
        catch (GrainDbException exception)
        {
            _writer = null;
            if (FailedRounds == 0)
                _failingSince = context.Time.GetTimestamp();
            _isStalled = context.Time.GetElapsedTime(_failingSince) >= StalledAfter;
            if (_progress is { } last)
                Publish(last with { Problem = exception.Failure.Detail });
            await Task.Delay(
                AfterFailures.After(++FailedRounds, context.Nodes.Random.NextDouble()),
                context.Time,
                stopping
            );
            return exception.Failure;
        }
    }

    private async Task<TimeSpan> StepAsync(CancellationToken stopping)
    {
        var writer = _writer ??= await LoadAsync(stopping);
        var before = _progress!;
        var isRecent = context.LagOf(before) < BuildBetweenSteps;
        if (writer.Row.ChunkEnd is not null || (isRecent && writer.Row is { Built: not null, Doing.IsZero: true }))
            return await BuildAsync(writer, before.Done, stopping);

        var wanted = Wanted > before.Done ? Wanted : Timestamp.Later(context.Clock.Now(), before.Done.Next);

        // This node's catalog can be older than the row, and only a difference takes the stale entries of a key.
        var hasDifferences = context.HasDifferences || writer.Row.Stale is not null;
        var step = hasDifferences
            ? await new IndexStep(index, context, writer, before.Done, stopping).RunAsync(wanted)
            : await new FeedStep(index, context, writer, before.Done, stopping).RunAsync(wanted);

        // Where no entry differs, done moves only in memory. So queries write nothing.
        var row = writer.Row with { Done = step.UpTo };
        if (row.Built is not null)
            return await BuildAsync(writer, row.Done, stopping);

        _version = writer.Version;
        Publish(row.At(writer.SeenAt) with { UnchangedSince = step.HasChanges ? row.Done : before.UnchangedSince });
        var mayWiden = row.NarrowFrom is not null || (row.StrictFrom is not null && context.MayBeLenient);
        if (mayWiden && row.Doing.IsZero && row.Done >= _widenFailedAt.Add(SaveEvery))
        {
            _widenFailedAt = row.Done;
            var pause = await BuildAsync(writer, row.Done, stopping);
            _widenFailedAt = Timestamp.Zero;
            return pause;
        }

        if (step.HasPassed)
            _passedAt = row.Done;
        if (IndexSweep.IsDue(row, _passedAt) && row.Done >= _sweepFailedAt.Add(IdlePause))
        {
            _sweepFailedAt = row.Done;
            await new IndexSweep(index, context, writer, row.Done, stopping).RunAsync();
            _sweepFailedAt = Timestamp.Zero;
            return TimeSpan.Zero;
        }

        if (row.Done >= Timestamp.Later(_savedAt, writer.Row.Done).Add(SaveEvery))
        {
            _savedAt = row.Done;
            await writer.CommitAsync(row, page: [], stopping);
        }

        return row.Done < wanted ? TimeSpan.Zero
            : step.HasChanges || row.Stale is not null ? BusyPause
            : IdlePause;
    }

    private async Task<EntryWriter> LoadAsync(CancellationToken stopping)
    {
        context.Clock.TryReceive(context.Catalog.Current!.Version); // a build begins after a restore or failover
        var writer = new EntryWriter(index, context);
        await writer.LoadAsync(stopping);

        // If nobody has written the row, what was learned beyond it still holds.
        var row =
            _progress is { } last && writer.Version == _version ? writer.Row with { Done = last.Done } : writer.Row;
        _version = writer.Version;
        Publish(row.At(writer.SeenAt) with { Problem = _progress?.Problem });
        return writer;
    }

    /// <summary>Adds or widens some keys, and returns the pause after that.</summary>
    private async Task<TimeSpan> BuildAsync(EntryWriter writer, Timestamp done, CancellationToken stopping)
    {
        if (writer.Row.ChunkEnd is null && (writer.Row.Built is null || !context.HasDifferences))
        {
            await CountAsync(new PagedBuild(index, context, writer, done, stopping).RunAsync(BuildBetweenSteps));
            return TimeSpan.Zero;
        }

        var build = new IndexBuild(index, context, writer, done, stopping);
        try
        {
            await CountAsync(build.RunAsync());
            return TimeSpan.Zero;
        }
        finally
        {
            _passedKeys -= build.UnrecordedKeys;
        }

        async Task CountAsync(IAsyncEnumerable<int> pages)
        {
            await foreach (var keys in pages)
            {
                _passedKeys += keys;
                _version = writer.Version;
                Publish(writer.Row.At(writer.SeenAt));
            }
        }
    }

    private void Publish(IndexProgress progress)
    {
        _progress = progress with { PassedKeys = _passedKeys };
        _advanced.Raise();
    }
}
