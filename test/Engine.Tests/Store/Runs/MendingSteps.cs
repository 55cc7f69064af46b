using GrainDb.Engine.Jobs.Damage;
using GrainDb.Engine.Records;
using GrainDb.Engine.Tests.Replication;
using GrainDb.Interfaces.Recovery;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>Steps that tests take with damaged replicas, whose peers have the same log.</summary>
internal static class MendingSteps
{
    /// <summary>Flips a bit of a run that a checkpoint names, and has the scrub find it.</summary>
    public static void Damage(this DiskReplica replica, string path, int offset)
    {
        replica.Storage.Cache.FixedCapacity = 0;
        replica.Storage.Cache.Clear();
        replica.Disk.FlipBit(path, offset, 0);
        replica.Storage.Scrub(replica.Disk, replica.Directory, _ => true);
    }

    /// <returns>What is left; null if nothing is.</returns>
    public static string? Mend(this DiskReplica replica, params DiskReplica[] peers) =>
        replica.Await(() => MendingOf(replica, peers).MendAsync(CancellationToken.None), peers);

    public static void CheckOtherFiles(this DiskReplica replica) =>
        replica.Await(async () =>
        {
            await MendingOf(replica, []).CheckOtherFilesAsync(CancellationToken.None);
            return true;
        });

    public static List<LostGap> FindLost(this DiskReplica replica, params DiskReplica[] peers) =>
        replica.Await(MendingOf(replica, peers).FindLostAsync, peers);

    public static void GiveUp(this DiskReplica replica, ulong at, List<LostGap> lost) =>
        replica.Log(RangeRecordType.GiveUp, at, to =>
            new PayloadWriter(to).Bytes(GiveUpCodec.Encode(lost.ConvertAll(each => each.Gap)))
        );

    private static ReplicaMending MendingOf(DiskReplica replica, DiskReplica[] peers)
    {
        var time = new FakeTimeProvider();
        return new(
            replica.Replica,
            [
                .. peers.Select(peer => new GapPeer(ReplicaTrio.IdOf("node2"), request =>
                    GapPages.ReadAsync(peer.Replica, request, time)
                )),
            ],
            time
        );
    }
}
