using System.Diagnostics;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>Reads the replica's versions where that may need the disk.</summary>
internal sealed partial class RangeReplica
{
    /// <summary>The record of the last split that was applied, finished or not. Read it under the gate.</summary>
    internal Lsn NewestSplit => _state.Splits.Count > 0 ? _state.Splits.Last().Lsn : _lastSplit;

    /// <summary>Walks over the versions on this thread, which blocks. Call it without the gate.</summary>
    /// <param name="walk">Also gets the GC threshold.</param>
    internal T Walk<T>(Func<IVersionWalks, Timestamp, T> walk)
    {
        Debug.Assert(!Gate.IsHeldByCurrentThread);
        return Read(table => walk(new TableWalks(table), table.GcThreshold), view => walk(view, view.Threshold));
    }

    /// <summary>Fetches what an attempt has missed. The next attempt must repeat all checks.</summary>
    /// <returns>Why the request must end; null if it can go on.</returns>
    internal async Task<Failure?> FetchAsync(FetchedAnswers into, IEnumerable<LayerQuery> queries)
    {
        if (into.Bytes > FetchedAnswers.MaxBytes)
            return Failure.NotApplied(
                ErrorCode.TransactionTooLarge,
                $"the request depends on more than {FetchedAnswers.MaxBytes} bytes of values that are on disk"
            );
        if (into.Restarts >= FetchedAnswers.MaxRestarts)
            return Failure.NotApplied(
                ErrorCode.Unavailable,
                $"range {Range} is written faster than the request can read it from disk"
            );
        Task<Failure?> fetching;
        lock (Gate)
        {
            if (_state.Store.Stack?.Generation is not { } generation)
                return null;
            fetching = ReadAsync(Store.OpenView(), view => into.Fetch(view, generation, queries));
        }

        return await fetching;
    }

    /// <summary>Reads a view on a thread that may wait, and closes it.</summary>
    internal Task<Failure?> ReadAsync(StoreView view, Action<StoreView> read) =>
        Options.Runs!.Fetches.RunAsync(() => TryRead(view, read));

    /// <summary>Reads a view on this thread, which blocks, and closes it. Call it without the gate.</summary>
    /// <returns>Why the versions could not be read; null if they were.</returns>
    internal Failure? TryRead(StoreView view, Action<StoreView> read)
    {
        try
        {
            using (view)
                read(view);
            return null;
        }
        catch (Exception exception) when (exception is WalCorruptionException or IOException or ObjectDisposedException)
        {
            return Unreadable(exception);
        }
    }

    /// <summary>Reads the table under the gate if it has all versions, and otherwise a view outside the gate.</summary>
    internal T Read<T>(Func<MvccStore, T> inMemory, Func<StoreView, T> withRuns)
    {
        StoreView view;
        lock (Gate)
        {
            if (!Store.HasLayers)
                return inMemory(Store.Table);
            view = Store.OpenView();
        }

        using (view)
            return withRuns(view);
    }

    /// <summary>If there are other voters, the caller tries again, and one of them is about to lead.</summary>
    private Failure Unreadable(Exception exception)
    {
        lock (Gate)
            return Failure.NotApplied(
                exception is WalCorruptionException && Configurations.Current.Voters.Length == 1
                    ? ErrorCode.Corruption
                    : ErrorCode.Unavailable,
                $"range {Range} cannot read its runs: {exception.Message}"
                    + (exception is WalCorruptionException ? $". If that lasts, see: graindb give-up {Range}" : "")
            );
    }
}
