using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Jobs.Damage;

/// <summary>Gives a peer the versions of its gap. Damage elsewhere in this replica does not matter.</summary>
internal static class GapPages
{
    private const string DamagedToo = "it is damaged there too";

    /// <summary>A follower learns of a commit with the next heartbeat at the latest.</summary>
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan CatchUpRound = TimeSpan.FromMilliseconds(20);

    public static GapPage Refuse(string why) => new([], Next: null, Lsn.Zero, why);

    public static async Task<GapPage> ReadAsync(RangeReplica replica, GapRequest request, TimeProvider time) =>
        await CatchesUpAsync(replica, request.Applied, time)
            ? await replica.Options.Runs!.Fetches.RunAsync(() => Read(replica, request))
            : Refuse("it lags behind");

    /// <summary>Waits a moment until a replica is loaded, and has applied a record.</summary>
    public static async Task<bool> CatchesUpAsync(RangeReplica replica, Lsn record, TimeProvider time)
    {
        for (var budget = new TimeBudget(time, CatchUpTimeout); !replica.IsLoaded || replica.AppliedLsn < record; )
        {
            if (!await budget.TryPauseAsync(CatchUpRound))
                return false;
        }

        return true;
    }

    private static GapPage Read(RangeReplica replica, GapRequest request)
    {
        var (gap, before, rows, isDamaged) = (request.Gap, replica.MendingBasis, new List<MvccRow>(), false);
        byte[]? next;
        try
        {
            next = replica.Read(
                table => ReadPage(new TableCursor(table, gate: null)),
                view => ReadPage(view.NewWalkPastDamage(Skip))
            );
        }
        catch (WalCorruptionException)
        {
            return Refuse(DamagedToo);
        }

        // Thresholds only rise, and keys only leave. So what holds before and after has held in between.
        lock (replica.Gate)
        {
            var after = replica.MendingBasis;
            return isDamaged ? Refuse(DamagedToo)
                : replica.FindHeldUntil(gap.LastKey) is null ? Refuse("a split has taken these keys from it")
                : before.Threshold != request.Threshold || after.Threshold != request.Threshold
                    ? Refuse("it has another GC threshold")
                : new(VersionBlock.Encode(rows), next, after.Applied, Refusal: null);
        }

        byte[]? ReadPage(VersionCursor cursor)
        {
            using (cursor)
                return GapReading.ReadPage(cursor, request, before.GivenUpGaps, rows);
        }

        void Skip(KeyGap own) =>
            isDamaged |= own.Overlaps(gap) && own.Oldest <= Timestamp.Later(gap.Newest, request.Threshold);
    }
}
