using GrainDb.Engine.Memory;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Disks;

namespace GrainDb.Simulation.Core;

/// <summary>
/// Gives one machine tiny runs and a tiny cache. Beside what <see cref="RunStorage"/> decides, it flushes and merges at
/// random moments, and lets time pass between their steps. Fetches end late and out of order.
/// </summary>
internal sealed class SimulatedRuns(World world, string node)
{
    private readonly Random _random = world.NewRandom($"runs of {node}");
    private RunWork _work;

    /// <summary>Of the running process, or of the last one.</summary>
    public RunStorage Storage { get; private set; } = null!;

    /// <summary>Whether a bit has flipped on the disk since the last scrub.</summary>
    public bool NeedsScrub { get; private set; }

    public RunWork Work => _work + new RunWork(0, 0, Storage?.Cache.Misses ?? 0);

    public RunSizes DrawSizes() =>
        new()
        {
            BlockBytes = 32 << _random.Next(4),
            SectionBytes = 128 << _random.Next(4),
            FileBytes = 512 << _random.Next(6),
            WholeCheckpointBytes = 2048,
        };

    /// <summary>Works on the runs of the replicas under a directory, until their process dies.</summary>
    public void Drive(RunStorage storage, SimulatedProcess process, FaultyFileSystem disk, string replicas)
    {
        (_work, Storage) = (Work, storage);
        Storage.Cache.FixedCapacity = 512 << _random.Next(7);
        Later(Round);

        void Later(Action work) => world.Schedule(AnyTime(), process, () => Guarded(work));

        void Round()
        {
            world.Schedule(TimeSpan.FromMilliseconds(20 + _random.Next(300)), process, () => Guarded(Round));
            Storage.Relieve();
            if (Storage.Owners is [])
                return;
            var owner = Storage.Owners[_random.Next(Storage.Owners.Count)];
            if (owner.TableBytes > 0)
            {
                owner.Freeze();
                _work += new RunWork(1, 0, 0);
                Later(owner.FlushFrozen);
            }

            if (owner.BeginMerge(looksForGarbage: _random.Next(8) == 0) is { } merge)
            {
                _work += new RunWork(0, 1, 0);
                Later(() =>
                {
                    using (merge)
                        merge.Run(progress: null);
                });
            }

            if (_random.Next(16) == 0)
                Storage.Merge(() => null, CancellationToken.None);
            if (_random.Next(3) == 0 && owner is ILoggedReplica replica && replica.ShouldCheckpoint())
                replica.Checkpoint(pace: null, CancellationToken.None);
            if (NeedsScrub && _random.Next(6) == 0)
            {
                foreach (var directory in disk.ListDirectories(replicas))
                    Storage.Scrub(disk, Path.Combine(replicas, directory), _ => true);
                NeedsScrub = false;
            }
        }
    }

    public void NoteFlip() => NeedsScrub = true;

    /// <summary>The visible versions of a key, wherever they are.</summary>
    public static void History(RangeReplica replica, byte[] key, List<MvccVersion> into) =>
        replica.Walk(
            (versions, _) =>
            {
                versions.History(key, Timestamp.Max, int.MaxValue, into, changesOnly: false);
                return into;
            }
        );

    private static void Guarded(Action work)
    {
        try
        {
            work();
        }
        catch (Exception exception)
            when (exception is ObjectDisposedException or IOException or WalBrokenException or WalCorruptionException)
        {
            // As in the product, the next round tries again.
        }
    }

    private TimeSpan AnyTime() => TimeSpan.FromMicroseconds(_random.Next(_random.Next(10) == 0 ? 100_000 : 1000));
}

/// <summary>How much of the work with runs a simulation has reached.</summary>
internal readonly record struct RunWork(int Flushes, int Merges, long Fetches)
{
    public static RunWork operator +(RunWork left, RunWork right) =>
        new(left.Flushes + right.Flushes, left.Merges + right.Merges, left.Fetches + right.Fetches);
}
