using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Finds a snapshot with all acknowledged writes, and the index's snapshot that matches it. A node's queries share each
/// round. A round either asks the indexer, or extends the indexer's last answer by the changes that the ranges report.
/// </summary>
internal sealed class PresentRounds(CatalogIndex index, IndexContext context, CoordinatorContext coordination)
{
    /// <summary>Over more ranges an extension saves little, and each could answer with a large commit.</summary>
    private const int MaxAskedRanges = 32;

    /// <summary>After it each query waits alone, so that a slow index does not delay the snapshots of others.</summary>
    private static readonly TimeSpan SharedWait = TimeSpan.FromSeconds(1);

    /// <summary>Keeps the snapshot of the entries young, so that its cursors last.</summary>
    private static readonly TimeSpan ReuseFor = TimeSpan.FromSeconds(2);

    /// <summary>From this age of the indexer's answer on, a round asks for the next one, and does not wait.</summary>
    private static readonly TimeSpan RenewAfter = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Followers can serve a snapshot of about this age. A renewed answer is not used earlier, because its entries and
    /// rows would have to be read at their leaders.
    /// </summary>
    private static readonly TimeSpan FollowerDelay = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan BusyFor = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();

    /// <summary>Only rounds write it.</summary>
    private volatile PresentRound _last = new(Timestamp.Zero, new(), LaterChanges.None, IndexerAnswers: 0);

    /// <summary>The indexer's next answer, if it was asked for after the last one. Only rounds use it.</summary>
    private Renewal? _renewal;

    private volatile bool _isIndexerNeeded;

    /// <summary>The last result, if the next round will try to extend it; otherwise null. Thread-safe.</summary>
    public PresentRound? Extensible => !_isIndexerNeeded && _last is { MayBeExtended: true } last ? last : null;

    private SharedRounds<PresentRound> Rounds
    {
        get
        {
            lock (_gate)
                return field ??= new(context.Nodes.Scheduler, RunAsync);
        }
    }

    /// <summary>Returns the result of a round that begins after this call. Thread-safe.</summary>
    /// <param name="needsIndexer">Whether a later change meets the query, so that an extension is of no use.</param>
    public Task<PresentRound> NextAsync(bool needsIndexer)
    {
        if (needsIndexer)
            _isIndexerNeeded = true;
        return Rounds.NextAsync();
    }

    /// <summary>Only the indexer knows when an index becomes wide, and the changes of a late one are dear.</summary>
    private static bool IsReusable(IndexProgress answer, Timestamp asked) => answer.Shows(asked) && answer.IsWide;

    /// <summary>Rounds do not overlap.</summary>
    private async Task<PresentRound> RunAsync()
    {
        TakeRenewal();
        if (await TryExtendAsync())
            BeginRenewal();
        else
            await AskIndexerAsync();
        return _last;
    }

    private async Task AskIndexerAsync()
    {
        // An answer that was asked for earlier would need the later changes that are dropped here.
        _renewal = null;
        _last = _last with { Reuse = null };
        var reuse = new TimeBudget(context.Time, ReuseFor);
        var present = await PresentSnapshot.SettleAsync(coordination, CancellationToken.None);
        var answer = await context.AskAsync(index, present, SharedWait, CancellationToken.None);
        _last = new(present, answer, LaterChanges.None, _last.IndexerAnswers + 1)
        {
            Reuse = IsReusable(answer, present) ? reuse : null,
            Busy = _last.Busy,
        };
    }

    /// <summary>
    /// The ranges tell what has changed since the last round. That needs neither the clocks nor the indexer.
    /// </summary>
    private async Task<bool> TryExtendAsync()
    {
        if (_isIndexerNeeded)
        {
            // The next writes will probably meet such queries too.
            _isIndexerNeeded = false;
            _last = _last with { Busy = new(context.Time, BusyFor) };
            return false;
        }

        var last = _last;
        if (!last.MayBeExtended)
            return false;
        try
        {
            var feed = new IndexFeed(index, context, last.Progress.Done);
            if (feed.Ranges.Length > MaxAskedRanges)
                return false;
            if (
                await feed.FindAllSinceAsync(last.Progress.Done, SharedWait) is var (changes, present)
                && last.Later.With(changes, feed.Map.Keyspace.Partitioning) is { } later
            )
            {
                _last = last with
                {
                    Present = present,
                    Progress = last.Progress with { Done = present },
                    Later = later,
                };
                return true;
            }

            // One failure among many rounds is chance. One right after the indexer's answer would repeat.
            if (last.Later.IsEmpty)
                _last = last with { Busy = new(context.Time, BusyFor) };
            return false;
        }
        catch (GrainDbException)
        {
            return false; // the indexer meets the same, and tells
        }
    }

    private void BeginRenewal()
    {
        if (_renewal is not null || !(_last.Reuse?.Elapsed >= RenewAfter))
            return;
        var reuse = new TimeBudget(context.Time, ReuseFor);
        var answer = context.AskAsync(index, _last.Present, SharedWait, CancellationToken.None).AsTask();
        answer.Abandon();
        _renewal = new(_last.Present, answer, reuse);
    }

    /// <summary>
    /// The new entries show a snapshot at or above that of the old ones. So the later changes above it are all known,
    /// as far as the last round has come, and the others can go.
    /// </summary>
    private void TakeRenewal()
    {
        if (_renewal is not { Answer.IsCompletedSuccessfully: true } renewal)
            return;
        var answer = renewal.Answer.Result;
        var last = _last;
        if (!IsReusable(answer, renewal.Asked) || (renewal.Reuse.Elapsed < FollowerDelay && last.MayBeExtended))
            return;
        var present = Timestamp.Later(answer.Done, last.Present);
        _renewal = null;
        _last = new(present, answer with { Done = present }, last.Later.After(answer.Done), last.IndexerAnswers + 1)
        {
            Reuse = renewal.Reuse,
            Busy = last.Busy,
        };
    }

    private sealed record Renewal(Timestamp Asked, Task<IndexProgress> Answer, TimeBudget Reuse);
}

/// <summary>What a round has found.</summary>
/// <param name="Present">The timestamp that a query needs.</param>
/// <param name="Progress">The indexer's last answer. Its <c>Done</c> has moved on over the later changes.</param>
/// <param name="Later">The changes that its entries do not show.</param>
/// <param name="IndexerAnswers">How many answers of the indexer the rounds have taken so far.</param>
internal sealed record PresentRound(Timestamp Present, IndexProgress Progress, LaterChanges Later, long IndexerAnswers)
{
    /// <summary>Until this ends, rounds ask the ranges for recent changes instead of waiting for the indexer.</summary>
    public TimeBudget? Reuse { get; init; }

    /// <summary>Until this ends, they do so only if the index's keys were quiet.</summary>
    public TimeBudget? Busy { get; init; }

    public bool MayBeExtended =>
        Reuse is { IsOver: false } && (Progress.Done > Progress.UnchangedSince || Busy is not { IsOver: false });

    /// <summary>
    /// Whether <see cref="Later"/> has every key that has changed since an earlier round. Equal snapshots of the
    /// entries do not prove that, because the indexer also passes changes of fields that the index does not have.
    /// </summary>
    public bool Extends(PresentRound earlier) =>
        Present >= earlier.Present
        && (
            IndexFaults.ComparesOnlyEntries
                ? Progress.EntriesAt == earlier.Progress.EntriesAt
                : IndexerAnswers == earlier.IndexerAnswers
        );
}
