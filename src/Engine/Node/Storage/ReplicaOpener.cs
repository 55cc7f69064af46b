using GrainDb.Engine.Eventual;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Storage;

/// <summary>Opens the replicas of a data directory, with their node's settings, clock and memory. Blocks.</summary>
internal sealed class ReplicaOpener(
    INodeSettings node,
    IStorageSettings options,
    NodeBounds bounds,
    NodeStorage storage,
    HybridLogicalClock clock,
    MemoryGuard memory,
    RunStorage runs,
    WriteTurns turns,
    ILogger<NodeStorage> logger
)
{
    public NodeStorage Storage => storage;

    /// <summary>The life of a replica begins when somebody first needs it.</summary>
    public ReplicaLife NewLife(bool votes, TimeProvider time, Action<LifeNews, string> tell) =>
        new(votes, time, tell)
        {
            PauseBetweenReopenings = bounds.PauseBetweenReopenings,
            PauseBetweenRebuilds = bounds.PauseBetweenRebuilds,
        };

    /// <summary>
    /// Opens a replica without loading its state. The manifest marks it as opened after its log exists, and before the
    /// first record.
    /// </summary>
    /// <exception cref="WalCorruptionException">A file is damaged or missing.</exception>
    /// <exception cref="IOException">The files cannot be opened now.</exception>
    public RangeReplica OpenReplica(RangeId range) =>
        storage.OpenReplica(
            range,
            isEventual: false,
            entry => RangeReplica.OpenUnloaded(OptionsOf(range, entry), storage.Files, clock),
            replica => replica.Recovery
        );

    /// <summary>
    /// Opens a replica of an eventual partition with its state. The manifest marks it as opened before other nodes
    /// learn of it.
    /// </summary>
    /// <exception cref="WalCorruptionException">
    /// A file is damaged or missing, so another replica must replace this one.
    /// </exception>
    /// <exception cref="IOException">The files cannot be opened now.</exception>
    public EventualReplica OpenEventualReplica(RangeId range, Action<Action> schedule) =>
        storage.OpenReplica(
            range,
            isEventual: true,
            entry => EventualReplica.Open(EventualOptionsOf(range, entry), storage.Files, clock, schedule),
            replica => replica.Recovery
        );

    /// <summary>
    /// Puts a log aside of which the opening could keep nothing, so that the other replicas can restore this one. The
    /// old files stay until a leader has returned its vote, which takes a quorum without this replica.
    /// </summary>
    /// <returns>
    /// False if the replica's promised epoch is lost too. Then it may never vote again under this id.
    /// </returns>
    public bool TryDiscardDamaged(RangeId range)
    {
        var directory = storage.DirectoryOf(range);
        if (
            storage.FindReplica(range) is not { } entry
            || !storage.HasFiles(directory)
            || !ReplicaFiles.TryDiscardDamaged(OptionsOf(range, entry), storage.Files)
        )
            return false;
        NodeStorageLog.Rebuilding(logger, range);
        return true;
    }

    /// <summary>
    /// The epoch that a replica of a strong range has promised; zero if there is none or it is unreadable.
    /// </summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public Epoch FindPromisedEpoch(RangeId range) =>
        storage.FindReplica(range) is { IsEventual: false, IsOpened: true } entry
        && storage.HasFiles(storage.DirectoryOf(range))
            ? ReplicaFiles.ReadPromisedEpoch(OptionsOf(range, entry), storage.Files)
            : Epoch.Zero;

    /// <summary>Whether the files of a closed, strong replica record that it has lost data.</summary>
    public bool HasLostVote(RangeId range, ReplicaManifest.Entry entry)
    {
        try
        {
            return entry is { IsEventual: false, IsOpened: true }
                && (
                    entry.HasForgotten
                    || HardStateFile.Peek(storage.Files, storage.DirectoryOf(range), range, entry.Id)
                        is { ReplicaState: (byte)ReplicaState.Recovering }
                );
        }
        catch (Exception exception) when (exception is IOException or WalCorruptionException)
        {
            return false; // whoever opens the replica meets the error again, and reports it
        }
    }

    /// <summary>
    /// The first replicas of a partition know that it is empty. A later one must first copy the data of the others.
    /// </summary>
    private EventualReplicaOptions EventualOptionsOf(RangeId range, ReplicaManifest.Entry entry) =>
        new(
            range,
            entry.Id,
            storage.DirectoryOf(range),
            entry.Conflict!.Value,
            entry.Initial == RangeConfiguration.Unknown && !EventualFaults.ForgetLostDisk
                ? ReplicaStanding.Later
                : ReplicaStanding.First,
            options.Wal with
            {
                NeedsDirectory = true,
                Ends = storage.LogEnds,
            },
            options.GroupCommit
        )
        {
            HasForgotten = entry.HasForgotten,
            LaterActors = entry.LaterActors ?? [],
            Idempotency = node.Idempotency,
            Runs = runs,
            Memory = memory,
            Turns = turns,
        };

    private RangeReplicaOptions OptionsOf(RangeId range, ReplicaManifest.Entry entry) =>
        new(
            range,
            entry.Id,
            storage.DirectoryOf(range),
            options.Wal with
            {
                NeedsDirectory = true,
                Ends = storage.LogEnds,
            },
            options.GroupCommit,
            entry.Initial
        )
        {
            IsUnfilled = entry.IsUnfilled,
            IsNew = !entry.IsOpened,
            HasHardState = entry.HasHardState,
            Capacity = bounds.Capacity,
            CheckpointBlockBytes = bounds.CheckpointBlockBytes,
            Runs = range == RangeId.Meta ? null : runs,
            Memory = memory,
            Turns = range == RangeId.Meta ? null : turns, // the recovery from a lost journal needs the catalog
        };
}
