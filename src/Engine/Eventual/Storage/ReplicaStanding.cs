using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>What a replica knows of itself, durably.</summary>
/// <param name="Epoch">
/// States that are read here show everything that any replica had when the round of this epoch began.
/// </param>
/// <param name="Floor">States of a lower epoch are refused: tombstones that they may not show are forgotten.</param>
/// <param name="Configuration">Newest configuration that it has heard of; requests by older ones are refused.</param>
/// <param name="IsJoined">
/// Whether it knows the floor. A new replica of a partition with data takes nothing before that.
/// </param>
/// <param name="NeedsRepair">
/// Whether it may lack writes that it, or a replica that it replaced, acknowledged. Then it does not count for reads.
/// </param>
internal readonly record struct ReplicaStanding(
    long Epoch,
    long Floor,
    long Configuration,
    bool IsJoined,
    bool NeedsRepair
)
{
    /// <summary>
    /// Since when it has stored the results of writes with an idempotency key: when it replaced another replica. Zero
    /// for a first one, which has them all.
    /// </summary>
    public Timestamp RequestsSince { get; init; }

    private const byte Format = 1;
    private const byte JoinedFlag = 1;
    private const byte RepairFlag = 2;

    /// <summary>Of the first replicas of a partition: nothing was ever written.</summary>
    public static readonly ReplicaStanding First = new(0, 0, 0, IsJoined: true, NeedsRepair: false);

    /// <summary>Of a replica that joins a partition or replaces a lost one.</summary>
    public static readonly ReplicaStanding Later = new(0, 0, 0, IsJoined: false, NeedsRepair: true);

    internal byte[] Encode()
    {
        var writer = new PayloadWriter();
        writer.Byte(Format);
        writer.Byte((byte)((IsJoined ? JoinedFlag : 0) | (NeedsRepair ? RepairFlag : 0)));
        writer.Int64(Epoch);
        writer.Int64(Floor);
        writer.Int64(Configuration);
        writer.Timestamp(RequestsSince);
        return writer.ToArray();
    }

    internal static ReplicaStanding Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new PayloadReader(bytes, "standing of a replica");
        reader.Version(Format);
        var flags = reader.Flags(JoinedFlag | RepairFlag);
        var standing = new ReplicaStanding(
            reader.Int64(),
            reader.Int64(),
            reader.Int64(),
            (flags & JoinedFlag) != 0,
            (flags & RepairFlag) != 0
        )
        {
            RequestsSince = reader.Timestamp(),
        };
        reader.End();
        return standing;
    }
}
