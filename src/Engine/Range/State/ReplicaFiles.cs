using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.State;

/// <summary>
/// Reads the promise in the files of a closed replica, and puts damaged files aside. See docs/protocols/replication.md.
/// </summary>
internal static class ReplicaFiles
{
    /// <summary>The state before the first leader. Any epoch may be promised.</summary>
    internal static readonly HardState NoPromise = new(Epoch.Zero, "", Guid.Empty, (byte)ReplicaState.Member, default);

    /// <summary>
    /// In the hard state instead of a <see cref="ReplicaState"/>: the replica has never had data, a vote, or anything
    /// to lose. Others see it as recovering.
    /// </summary>
    internal const byte UnfilledState = 16;

    /// <summary>The state of a replica of a range that is being split off.</summary>
    internal static readonly HardState Unfilled = NoPromise with { ReplicaState = UnfilledState };

    /// <summary>
    /// Puts a log aside of which no checkpoint can be read, so that the other replicas can restore this one under the
    /// same id. The replica keeps its promise, but does not vote until a leader returns its vote. The renamed files
    /// stay until then, because they may have the only copy of some data. Durable. After a crash the call must be
    /// repeated.
    /// </summary>
    /// <returns>
    /// False if the promise is lost or damaged too, so that this replica id may never vote again. Nothing was changed.
    /// </returns>
    /// <exception cref="UnknownFormatException">A newer program has written a file. Nothing was changed.</exception>
    /// <exception cref="WalIOException">A file cannot be read or written.</exception>
    public static bool TryDiscardDamaged(RangeReplicaOptions options, IWalFileSystem files)
    {
        if (!files.DirectoryExists(options.Directory))
            return false;
        if (!HasSoundPromise(new LogRemains(files, options.Directory, options.Range, options.Incarnation)))
            return false;
        var file = HardStateFile.Open(files, options.Directory, options.Range, options.Incarnation);
        if (file.Read() is { ReplicaState: not UnfilledState } promise)
            file.Write(promise with { ReplicaState = (byte)ReplicaState.Recovering });
        WriteAheadLog.DiscardDamaged(files, options.Directory, options.Range, options.Incarnation);
        return true;
    }

    /// <summary>
    /// Returns the epoch that a replica has promised, while other code may use its files. Zero if there is no promise
    /// or it is unreadable.
    /// </summary>
    /// <exception cref="WalIOException">A file cannot be read.</exception>
    public static Epoch ReadPromisedEpoch(RangeReplicaOptions options, IWalFileSystem files)
    {
        return (
            HardStateFile.Peek(files, options.Directory, options.Range, options.Incarnation) ?? NoPromise
        ).PromisedEpoch;
    }

    /// <summary>An unknown state must not count as one without a vote, which a leader would fill anew.</summary>
    /// <exception cref="InvalidDataException">A newer program wrote the state.</exception>
    internal static void RequireKnownState(HardState promise)
    {
        if (promise.ReplicaState != UnfilledState && !Enum.IsDefined((ReplicaState)promise.ReplicaState))
            throw new InvalidDataException(
                $"the hard state has the unknown state {promise.ReplicaState}; a newer program wrote it"
            );
    }

    /// <summary>
    /// Whether a replica with a damaged log still has its last promise. If not, its files must stay as they are: the
    /// records that prove the loss might go with the damaged ones.
    /// </summary>
    /// <exception cref="UnknownFormatException">A newer program has written the promise.</exception>
    /// <exception cref="InvalidDataException">The same.</exception>
    internal static bool HasSoundPromise(LogRemains remains)
    {
        var (files, owner) = (remains.Files, remains.Start);
        try
        {
            var file = HardStateFile.Open(files.FileSystem, files.Directory, owner.Range, owner.Incarnation);
            if (file.Read() is not { } promise)
                return false;
            RequireKnownState(promise);
            return remains.HighestEpoch <= promise.PromisedEpoch;
        }
        catch (WalCorruptionException exception) when (exception is not UnknownFormatException)
        {
            return false;
        }
    }

    /// <summary>
    /// Returns why the last promise must be lost; null if it is not. A record is only written after its epoch has been
    /// promised durably. So if the log has a higher epoch than the promise, the promise file was deleted or replaced by
    /// an older one.
    /// </summary>
    internal static string? LostPromiseReason(RangeReplicaOptions options, WriteAheadLog log, HardState? stored) =>
        stored is null && log.HasAside ? "a damaged log was put aside, and there is no hard state"
        : stored is null && options.HasHardState ? "both hard states are missing: the last promise is lost"
        : (stored ?? NoPromise) is var promise && log.LastEpoch > promise.PromisedEpoch
            ? $"the log ends in epoch {log.LastEpoch}, but the hard state promises only {promise.PromisedEpoch}: "
                + "the last promise is lost"
        : null;

    /// <summary>Durably takes the vote from a closed replica that may have lost records. It keeps its files.</summary>
    /// <exception cref="IOException">The hard state cannot be written.</exception>
    internal static void GiveVoteUp(IWalFileSystem files, string directory, RangeId range, Guid replica)
    {
        try
        {
            var file = HardStateFile.Open(files, directory, range, replica);
            if (file.Read() is { ReplicaState: (byte)ReplicaState.Member, PromisedEpoch.Value: > 0 } promise)
                file.Write(promise with { ReplicaState = (byte)ReplicaState.Recovering });
        }
        catch (WalCorruptionException)
        {
            // Without its promise the replica cannot be opened.
        }
        catch (WalBrokenException exception)
        {
            throw new IOException(exception.Reason, exception);
        }
    }
}
