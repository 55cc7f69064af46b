using GrainDb.Engine.Tests.Wal;
using GrainDb.Engine.Wal;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Runs;

/// <summary>A run that cannot be read is damaged only if its disk works.</summary>
public sealed class UnreadableRunTests
{
    private readonly OutageDisk _volume;
    private readonly DiskReplica _replica;
    private readonly List<string> _content;

    public UnreadableRunTests()
    {
        var disk = RunCrashTests.Filled().Disk.AfterProcessKill();
        _volume = new(disk);
        _replica = new(disk, through: _volume);
        _replica.Storage.Cache.FixedCapacity = 0;
        _content = _replica.Content();
    }

    [Fact]
    public void A_volume_that_was_mounted_again_is_read_through_new_handles()
    {
        _volume.Remount();

        AssertSound();
    }

    [Fact]
    public void A_volume_that_is_away_fails_reads_until_it_is_back()
    {
        _volume.IsAwayAt = _ => true;
        Assert.NotNull(Record.Exception(_replica.Content));
        Assert.NotNull(Record.Exception(_replica.Content)); // now without an open file
        _volume.IsAwayAt = _ => false;

        AssertSound();
    }

    [Fact]
    public void A_device_that_is_away_damages_nothing_while_the_system_still_knows_its_names()
    {
        (_volume.IsUnreadable, _replica.Disk.Faults) = (IsRun, _ => DiskFault.InputOutput);
        Assert.NotNull(Record.Exception(_replica.Content));
        Assert.False(Scrub());
        (_volume.IsUnreadable, _replica.Disk.Faults) = (_ => false, _ => DiskFault.None);

        AssertSound();
    }

    [Theory]
    [InlineData(DiskFault.None)]
    [InlineData(DiskFault.Full)]
    public void A_bad_sector_is_damage(DiskFault writes)
    {
        (_volume.IsUnreadable, _replica.Disk.Faults) = (IsRun, _ => writes);

        Assert.NotNull(Record.Exception(_replica.Content));

        Assert.True(_replica.Replica.HasDamagedRun);
        Assert.True(Scrub());
    }

    private static bool IsRun(string path) => WalFileNames.TryParseRun(Path.GetFileName(path), out _);

    private bool Scrub() => _replica.Storage.Scrub(_volume, _replica.Directory, _ => true);

    private void AssertSound()
    {
        Assert.Equal(_content, _replica.Content());
        Assert.False(_replica.Replica.HasDamagedRun);
    }
}
