using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Replicas;

/// <summary>Log messages of eventual replicas: event ids 2100–2199.</summary>
internal static partial class EventualHostLog
{
    [LoggerMessage(
        2100,
        LogLevel.Error,
        "partition {Partition} is broken on this node: {Reason} (check the disk; if the partition stays "
            + "unavailable, see docs/operations/recover.md#eventual-partitions)"
    )]
    public static partial void Broken(ILogger logger, RangeId partition, string reason);

    [LoggerMessage(
        2101,
        LogLevel.Error,
        "partition {Partition} cannot be opened now: {Reason} (if this repeats, check the disk and the other nodes)"
    )]
    public static partial void NotOpened(ILogger logger, RangeId partition, string reason);

    [LoggerMessage(
        2102,
        LogLevel.Error,
        "partition {Partition}: the checkpoint failed: {Reason} (if this repeats, check the disk and the other nodes)"
    )]
    public static partial void CheckpointFailed(ILogger logger, RangeId partition, string reason);

    [LoggerMessage(
        2103,
        LogLevel.Warning,
        "partition {Partition}: replica {Old} is lost; replacing it by {New}. Keep all other replicas of the "
            + "partition up until it is rebuilt"
    )]
    public static partial void Replacing(ILogger logger, RangeId partition, Guid old, Guid @new);

    [LoggerMessage(
        2104,
        LogLevel.Information,
        "partition {Partition}: replica {Replica} has everything that the others have, and counts for reads"
    )]
    public static partial void Repaired(ILogger logger, RangeId partition, Guid replica);

    [LoggerMessage(
        2105,
        LogLevel.Error,
        "maintenance of eventual replicas: a round failed; the next one goes on. Report it if it repeats"
    )]
    public static partial void RoundFailed(ILogger logger, Exception exception);

    [LoggerMessage(
        2106,
        LogLevel.Debug,
        "partition {Partition}: compared; {Differing} keys differed, {Fetched} fetched, {Sent} sent, "
            + "{TreeBytes} bytes of hashes, {StateBytes} of states; {Problem}"
    )]
    public static partial void Compared(
        ILogger logger,
        RangeId partition,
        int differing,
        int fetched,
        int sent,
        long treeBytes,
        long stateBytes,
        string problem
    );

    [LoggerMessage(
        2107,
        LogLevel.Error,
        "the log of hints is damaged and its hints are lost; keeping it as {Path} and starting a new one: "
            + "{Reason} (check the disk; in a sloppy keyspace, writes that only hints had may be lost)"
    )]
    public static partial void HintsLost(ILogger logger, string path, string reason);

    [LoggerMessage(
        2122,
        LogLevel.Error,
        "the log of hints has lost its last records, and keeps the rest: {Reason} (check the disk; in a sloppy "
            + "keyspace, writes that only hints had may be lost)"
    )]
    public static partial void LastHintsLost(ILogger logger, string reason);

    [LoggerMessage(
        2119,
        LogLevel.Warning,
        "dropped {Count} hints that waited too long; their replicas are compared as a whole when they return. "
            + "Start or remove the nodes that are down"
    )]
    public static partial void HintsExpired(ILogger logger, int count);

    [LoggerMessage(
        2108,
        LogLevel.Error,
        "this node cannot store hints: {Reason} (check the disk; if a directory in hints/ is missing, put it "
            + "back, or create it empty if it is lost)"
    )]
    public static partial void HintsBroken(ILogger logger, string reason);

    [LoggerMessage(
        2121,
        LogLevel.Warning,
        "{Path} is a second log of hints, and the node does not deliver its hints. In a sloppy keyspace, writes "
            + "that only those hints had may be lost. Delete that directory"
    )]
    public static partial void SecondHintLog(ILogger logger, string path);

    [LoggerMessage(
        2109,
        LogLevel.Error,
        "delivering hints failed; the next round tries again. If this repeats, check the disk and the other nodes"
    )]
    public static partial void DeliveryFailed(ILogger logger, Exception exception);

    [LoggerMessage(
        2110,
        LogLevel.Information,
        "delivered {Delivered} hints to {Target}; {Voided} were outdated; complete: {IsComplete}"
    )]
    public static partial void Delivered(ILogger logger, int delivered, string target, int voided, bool isComplete);

    [LoggerMessage(
        2113,
        LogLevel.Error,
        "partition {Partition}: the tree in memory does not match the data; opening the replica again. Report "
            + "it: this is a bug, or faulty memory"
    )]
    public static partial void TreeWrong(ILogger logger, RangeId partition);

    [LoggerMessage(
        2114,
        LogLevel.Warning,
        "replicas that left this node are not deleted yet: {Reason} (start the nodes of their partitions; see "
            + "docs/operations/disks.md#an-earlier-directory-comes-back)"
    )]
    public static partial void NotDeleted(ILogger logger, string reason);

    [LoggerMessage(
        2115,
        LogLevel.Warning,
        "partition {Partition} of keyspace '{Keyspace}': the other replicas refuse {Keys} keys of this node's "
            + "former replica as too old. They were deleted since, or only that replica has them. Its files stay in "
            + "{Path} (see docs/operations/disks.md#an-earlier-directory-comes-back)"
    )]
    public static partial void SetAside(ILogger logger, RangeId partition, string keyspace, int keys, string path);

    [LoggerMessage(
        2116,
        LogLevel.Warning,
        "partition {Partition} of keyspace '{Keyspace}' has no other data, and continues from this node's former "
            + "replica {Replica}. What was written or deleted since is only in the data directories used meanwhile. "
            + "See docs/operations/disks.md#an-earlier-directory-comes-back"
    )]
    public static partial void Reinstated(ILogger logger, RangeId partition, string keyspace, Guid replica);

    [LoggerMessage(
        2117,
        LogLevel.Warning,
        "partition {Partition}: a round did not forget all deleted keys, and the next one tries again: {Reason} "
            + "(if this repeats, check the disk and the other nodes)"
    )]
    public static partial void NotForgotten(ILogger logger, RangeId partition, string reason);

    [LoggerMessage(
        2118,
        LogLevel.Warning,
        "partition {Partition} goes on without the keys of its damaged blocks; its old runs stay in {Path} "
            + "(delete them when you do not need them)"
    )]
    public static partial void DamageGivenUp(ILogger logger, RangeId partition, string path);

    [LoggerMessage(
        2120,
        LogLevel.Information,
        "partition {Partition}: dropped {Bytes} bytes of expired values, because the disk is full"
    )]
    public static partial void Shed(ILogger logger, RangeId partition, long bytes);

    [LoggerMessage(
        2112,
        LogLevel.Warning,
        "lost replicas of this node are not replaced yet: {Reason} (if this repeats, start the nodes that are down)"
    )]
    public static partial void NotReplaced(ILogger logger, string reason);

    [LoggerMessage(2111, LogLevel.Information, "partition {Partition}: all replicas forgot {Keys} deleted keys")]
    public static partial void Forgotten(ILogger logger, RangeId partition, int keys);
}
