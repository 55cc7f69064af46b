using System.Diagnostics;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Finds changes that the leader does not remember, by a walk over the versions in slices. With runs a walk may read
/// the whole range from disk. So it finds the keys and timestamps of many answers, and the next requests use these.
/// </summary>
internal sealed class ChangeWalks(Leadership leadership)
{
    /// <summary>One walk over runs finds so many times what an answer may have.</summary>
    private const int Answers = 16;
    private const int MaxKept = 2;

    private static readonly TimeSpan KeepFor = TimeSpan.FromSeconds(5);

    private readonly RangeReplica _replica = leadership.Replica;

    // Guarded by the gate.
    private readonly List<Found> _kept = [];
    private long _usedAt;

    public async ValueTask<Failure?> SelectAsync(
        ChangeInterval interval,
        ChangeSelection selection,
        CancellationToken cancellationToken
    )
    {
        if (!_replica.HasRuns)
        {
            var failure = await WalkAsync(interval, selection, cancellationToken);
            if (failure is not null || !_replica.HasRuns)
                return failure;
            selection.Clear(); // the later slices came without values
        }

        for (var after = selection.After; after < selection.UpTo && !selection.IsCut; )
        {
            if (FindKept(interval, after) is not { } found)
            {
                var heads = interval.Select(after, selection.UpTo, Answers);
                if (await WalkAsync(interval, heads, cancellationToken) is { } failure)
                    return failure;
                found = new(interval, after, heads.Resolved, heads.ToList());
                if (heads is { IsCut: false, ExpiredKey.IsEmpty: true } && heads.Count > 0 && !interval.IsFiltered)
                    Keep(found);
            }

            var later = found.Heads.SkipWhile(head => head.Version.Timestamp <= after);
            if (await ReadAsync(selection.After, view => view.Select(later, selection)) is { } unread)
                return unread;
            selection.CutAt(found.UpTo.Next); // only heads that were cut reach beyond their end
            after = found.UpTo;
        }

        return null;
    }

    /// <summary>With runs, the version before a change may be in another layer.</summary>
    public ValueTask<Failure?> FindPreviousAsync(List<MvccChange> changes, Timestamp after) =>
        ((IRunOwner)_replica).Stack?.Layers is { } layers
        && changes.Exists(change => StoreView.MayLackPrevious(change, layers))
            ? ReadAsync(after, view => view.FindPrevious(changes))
            : default;

    public void Tick()
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (_kept.Count > 0 && leadership.Options.Time.GetElapsedTime(_usedAt) > KeepFor)
            _kept.Clear();
    }

    public Failure? CheckReadable(Timestamp after, ChangeInterval interval) =>
        CheckReadable(after)
        ?? (
            TakenKeys.ThresholdOf(leadership.Descriptor, interval.Start) is var taken && after < taken
                ? Compacted(after, taken)
                : null
        );

    private Failure? CheckReadable(Timestamp after)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        return leadership.Refusal
            ?? (_replica.Store.CanReadAt(after) ? null : Compacted(after, _replica.Store.GcThreshold));
    }

    private async ValueTask<Failure?> WalkAsync(
        ChangeInterval interval,
        ChangeSelection selection,
        CancellationToken cancellationToken
    )
    {
        if (selection.After >= selection.UpTo)
            return null;
        ChangeCursor? cursor = ChangeCursor.AtStart(interval.Start);
        await using var walk = new SlicedWalk(_replica) { IsUrgent = interval.IsOfIndexer };
        while (cursor is { } at)
        {
            await walk.NextTurnAsync();
            cancellationToken.ThrowIfCancellationRequested();
            lock (_replica.Gate)
            {
                if (CheckReadable(selection.After) is { } refused)
                    return refused;
                walk.Begin(versions => cursor = versions.Changes(at, interval.End, selection));
            }

            if (await walk.EndAsync() is { } unread)
                return unread;
        }

        return null;
    }

    private ValueTask<Failure?> ReadAsync(Timestamp after, Action<StoreView> read)
    {
        lock (_replica.Gate)
            return CheckReadable(after) is { } refused
                ? new(refused)
                : new(_replica.ReadAsync(_replica.Store.OpenView(), read));
    }

    private Found? FindKept(ChangeInterval interval, Timestamp after)
    {
        lock (_replica.Gate)
        {
            _usedAt = leadership.Options.Time.GetTimestamp();
            return _kept.Find(found =>
                found.After <= after && after < found.UpTo && found.Interval.HasChangesOf(interval)
            );
        }
    }

    private void Keep(Found found)
    {
        lock (_replica.Gate)
        {
            _usedAt = leadership.Options.Time.GetTimestamp();
            _kept.RemoveAll(used => used.UpTo == found.After && used.Interval.HasChangesOf(found.Interval));
            if (_kept.Count == MaxKept)
                _kept.RemoveAt(0);
            _kept.Add(found);
        }
    }

    private static Failure Compacted(Timestamp after, Timestamp threshold) =>
        Failure.NotApplied(
            ErrorCode.CursorCompacted,
            $"changes after {after} may have been removed (the GC threshold is {threshold}); "
                + "read the keyspace again"
        ) with
        {
            GcThreshold = threshold,
        };

    /// <summary>All changes of an interval of keys and of time, in the order of a feed and without values.</summary>
    private sealed record Found(ChangeInterval Interval, Timestamp After, Timestamp UpTo, List<MvccChange> Heads);
}
