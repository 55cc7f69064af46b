using GrainDb.Engine.Eventual;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Disks;
using GrainDb.Simulation.Eventual;

namespace GrainDb.Simulation.Tests;

/// <summary>What a whole node does with the slots that say where its logs end.</summary>
public sealed class SlotTests : IDisposable
{
    private const int SlotNotWritten = 1067;
    private const int LastHintsLost = 2122;
    private const string Hints = "/data/hints";

    private readonly SimulatedCluster _cluster = new(
        new World(1, Trace.None),
        new EventualProfile().ToCluster() with
        {
            Nodes = 2,
        }
    );

    public SlotTests() => _cluster.Wait(TimeSpan.FromSeconds(3));

    private Machine Machine => _cluster.Machines[1];

    private HintStore? Store => Machine.Program.Node.Partitions.Hints.Store;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void A_log_of_hints_whose_last_frame_is_spoiled_keeps_its_earlier_hints()
    {
        var log = Path.Combine(Hints, Assert.Single(Machine.Disk.ListDirectories(Hints)));
        StoreHint();
        StoreHint();
        Machine.Kill();
        var segment = Path.Combine(log, WalFileNames.Segment(new(1)));
        Machine.Disk.FlipBit(segment, Machine.Disk.ReadAll(segment).AsSpan().LastIndexOfAnyExcept((byte)0), 0);
        Machine.HadDamage = true;

        Machine.Start();

        Assert.True(_cluster.Until(() => Store is not null, TimeSpan.FromSeconds(2)));
        Assert.Equal(1, Store!.Count);
        Assert.Contains(LastHintsLost, Machine.Logged);
        Assert.StartsWith("aside-", Assert.Single(Machine.Disk.ListFiles(Hints)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_slot_that_stays_unwritable_is_reported()
    {
        Machine.Disk.Faults = operation => FaultyFileSystem.IsSlot(operation.Path) ? DiskFault.Full : DiskFault.None;

        StoreHint();

        Assert.DoesNotContain(SlotNotWritten, Machine.Logged);
        Assert.True(_cluster.Until(() => Machine.Logged.Contains(SlotNotWritten), TimeSpan.FromSeconds(10)));
    }

    private void StoreHint()
    {
        Task<HintAnswer>? answer = null;
        var hint = new Hint(new(7), new("absent", Guid.Empty), "key"u8.ToArray(), "state"u8.ToArray(), Epoch: 1);
        _cluster.Begin(_cluster[Machine.Name], _ => answer = Store!.StoreAsync(hint));
        Assert.True(_cluster.Until(() => answer is { IsCompleted: true }, TimeSpan.FromSeconds(1)));
        Assert.Equal(HintOutcome.Stored, answer!.Result.Outcome);
    }
}
