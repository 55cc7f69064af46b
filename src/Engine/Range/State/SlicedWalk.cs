using System.Diagnostics;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>
/// One walk over a replica's versions. Nobody knows beforehand how long a walk will be. So it does its first slices at
/// once, like any request, and all further ones in the <see cref="Lane"/>. For each slice the owner awaits
/// <see cref="NextTurnAsync"/>, calls <see cref="Begin"/> with the replica's gate, and awaits <see cref="EndAsync"/>
/// without it.
/// </summary>
/// <param name="replica">The replica. The catalog has no lane, because every request may be waiting for it.</param>
/// <param name="slicesAtOnce">How many slices it does outside the lane.</param>
internal sealed class SlicedWalk(RangeReplica replica, int slicesAtOnce = SlicedWalk.UsualSlicesAtOnce)
{
    /// <summary>Enough for a page of 1 000 rows.</summary>
    public const int UsualSlicesAtOnce = 2;

    private int _slices;
    private Lane? _entered;
    private (StoreView View, Action<IVersionWalks> Slice)? _unread;
    private TableSlice? _unreadTable;

    /// <summary>Whether requests wait for it, so that it goes first in the lane.</summary>
    public bool IsUrgent { get; init; }

    public Lane.Switch NextTurnAsync()
    {
        _entered = _slices >= slicesAtOnce ? replica.Options.Runs?.Lane : null;
        return _entered?.NextTurnAsync(IsUrgent) ?? default;
    }

    /// <summary>Takes the versions as they are now. If all are in memory, the slice runs at once.</summary>
    public void Begin(Action<IVersionWalks> slice)
    {
        Debug.Assert(replica.Gate.IsHeldByCurrentThread);
        _slices++;
        if (replica.Store.HasLayers)
            _unread = (replica.Store.OpenView(), slice);
        else
            slice(new TableWalks(replica.Store.Table));
    }

    /// <summary>As <see cref="Begin"/>, for a slice that is too long for the gate even without the disk.</summary>
    /// <param name="oldest">The lowest timestamp at which it reads.</param>
    /// <param name="slice">Runs in <see cref="EndAsync"/>. If that fails, the slice may have missed versions.</param>
    public void BeginWithoutGate(Timestamp oldest, Action<IVersionWalks> slice)
    {
        if (replica.Store.HasLayers)
        {
            Begin(slice);
            return;
        }

        _slices++;
        var table = replica.Store.Table;
        _unreadTable = new(table, new(table, replica.Gate), oldest, replica.NewestSplit, slice);
    }

    /// <summary>Runs the slice that was begun, unless it has run under the gate.</summary>
    /// <returns>Why the versions could not be read; null if they were, or if no slice was begun.</returns>
    public ValueTask<Failure?> EndAsync()
    {
        Debug.Assert(!replica.Gate.IsHeldByCurrentThread);
        if (_unreadTable is { } table)
        {
            _unreadTable = null;
            return new(Read(table));
        }

        if (_unread is not var (view, slice))
            return default;
        _unread = null;
        return _entered is null ? new(replica.ReadAsync(view, slice)) : new(replica.TryRead(view, slice));
    }

    /// <summary>
    /// For <c>await using</c>. A task could end before the owner awaits it, and the owner would then stay in the lane.
    /// </summary>
    public Lane.Switch DisposeAsync() => _entered?.LeaveAsync() ?? default;

    /// <summary>Versions are removed from a table without layers. So the slice counts only if its own stayed.</summary>
    private Failure? Read(TableSlice slice)
    {
        try
        {
            slice.Read(slice.Walks);
        }
        catch (InvalidOperationException) when (IsOvertaken(slice))
        {
            // The table has refused a read for the same reason.
        }

        return IsOvertaken(slice)
            ? Failure.NotApplied(ErrorCode.Unavailable, $"range {replica.Range} was split or collected during the read")
            : null;
    }

    private bool IsOvertaken(TableSlice slice)
    {
        lock (replica.Gate)
            return slice.Table.IsTorn || !slice.Table.CanReadAt(slice.Oldest) || replica.NewestSplit != slice.Split;
    }

    private sealed record TableSlice(
        MvccStore Table,
        TableWalks Walks,
        Timestamp Oldest,
        Lsn Split,
        Action<IVersionWalks> Read
    );
}
