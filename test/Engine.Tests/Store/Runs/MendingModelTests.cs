using System.Text;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>
/// Replicas with one random log, which flush and merge at their own times. Any bit of their runs may flip.
/// </summary>
public sealed class MendingModelTests
{
    private const int Keys = 30;
    private const ulong Steps = 120;

    private static int Seeds => Effort.Of(20, 600);

    [Fact]
    public void A_peer_that_can_read_a_gap_fills_it_with_exactly_what_it_had()
    {
        var bothMended = 0;
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var (one, other, inMemory) = Fill(random);
            var expected = inMemory.Content();
            Damage(one, random);
            Damage(other, random);

            // The second attempt has a peer that may be sound by then.
            _ = (one.Mend(other), other.Mend(one), one.Mend(other));
            bothMended += one.Replica.HasDamagedRun || other.Replica.HasDamagedRun ? 0 : 1;
            Assert.Null(one.Mend(inMemory));
            Assert.Null(other.Mend(one));

            foreach (var replica in (DiskReplica[])[one, other])
            {
                Assert.Equal([$"{seed}", .. expected], [$"{seed}", .. replica.Content()]);
                replica.Checkpoint();
                Assert.Empty(RunVerifier.Check(replica.Disk, replica.Directory, _ => true));
                Assert.Equal(
                    expected,
                    new DiskReplica(replica.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced)).Content()
                );
            }
        }

        Assert.InRange(bothMended, Seeds / 2, Seeds - 1);
    }

    [Fact]
    public void Giving_up_shows_no_older_version_keeps_readable_keys_and_leaves_all_replicas_alike()
    {
        var lostKeys = 0;
        for (var seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var (damaged, other, inMemory) = Fill(random);
            var threshold = inMemory.Replica.GetFigures().GcThreshold.Value;
            ulong[] times = [Steps, threshold, (threshold + Steps) / 2];
            var truth = Read(inMemory, times);
            Damage(damaged, random);
            var readable = Read(damaged, times);

            var lost = damaged.FindLost();
            foreach (var replica in (DiskReplica[])[damaged, other, inMemory])
                replica.GiveUp(Steps + 1, lost);
            if (random.Next(2) == 0)
            {
                Assert.Null(damaged.Mend());
                damaged = new(damaged.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced)); // before its checkpoint
            }

            Assert.All([damaged, other, inMemory], replica => Assert.Null(replica.Mend()));

            var after = Read(damaged, times);
            for (var index = 0; index < truth.Count; index++)
            {
                Assert.True(after[index] == truth[index] || after[index] == "absent", $"{seed}: {after[index]}");
                Assert.True(
                    index >= Keys || readable[index] is null || after[index] == truth[index],
                    $"{seed}: {index}"
                );
                lostKeys += after[index] == truth[index] ? 0 : 1;
            }

            Assert.Equal([$"{seed}", .. damaged.Content()], [$"{seed}", .. other.Content()]);
            Assert.Equal(damaged.Content(), inMemory.Content());
        }

        Assert.InRange(lostKeys, Seeds / 2, int.MaxValue);
    }

    private static (DiskReplica, DiskReplica, DiskReplica InMemory) Fill(Random random)
    {
        DiskReplica[] all = [new(new()), new(new()), new(new())];
        for (var at = 1UL; at <= Steps; at++)
        {
            var key = $"k{random.Next(random.Next(3) == 0 ? 2 : Keys):00}";
            var write =
                random.Next(3) == 0
                    ? RangeRig.Delete(key)
                    : RangeRig.Put(key, $"{at}".PadRight(random.Next(6) == 0 ? 120 : 8, '.'));
            var collects = at > 20 && random.Next(25) == 0;
            var threshold = at - 1 - (ulong)random.Next(20);
            foreach (var replica in all)
                _ = collects ? replica.Collect(threshold) : replica.Write(at, write);
            foreach (var replica in all[..2].Where(_ => random.Next(20) == 0))
            {
                replica.Replica.Flush();
                if (random.Next(3) == 0)
                    replica.Merge();
            }
        }

        foreach (var replica in all[..2])
        {
            replica.Replica.Flush();
            replica.Checkpoint();
        }

        return (all[0], all[1], all[2]);
    }

    private static void Damage(DiskReplica replica, Random random)
    {
        var path = replica.RunPaths[random.Next(replica.RunPaths.Length)];
        replica.Damage(path, random.Next(replica.Disk.ReadAll(path).Length));
    }

    /// <summary>Each key at each time; null where it cannot be read.</summary>
    private static List<string?> Read(DiskReplica replica, ulong[] times) =>
        [.. times.SelectMany(_ => Enumerable.Range(0, Keys), (at, key) => Read(replica, $"k{key:00}", new(at)))];

    private static string? Read(DiskReplica replica, string key, Timestamp at)
    {
        try
        {
            return replica.Decide(store => store.Get(DiskReplica.Bytes(key), at)) is { } version
                ? Encoding.Latin1.GetString(version.Value.Span)
                : "absent";
        }
        catch (GrainDbException)
        {
            return null;
        }
    }
}
