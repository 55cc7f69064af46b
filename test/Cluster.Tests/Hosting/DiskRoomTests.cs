using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;

namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>A disk with 1000 free bytes, of which writes need 100. A segment has 50.</summary>
public sealed class DiskRoomTests : IDisposable
{
    private readonly TestDirectory _directory = new();
    private readonly CrashableFileSystem _disk = new(new NativeFileSystem(), syncs: false) { ReportedFreeBytes = 1000 };
    private readonly DiskRoom _room;

    public DiskRoomTests() => _room = new DiskRoom(_disk, _directory.Path, needed: () => 100, segmentBytes: 50);

    private string First => Path.Combine(_directory.Path, "1");

    private string Second => Path.Combine(_directory.Path, "2");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void A_copy_leaves_room_for_a_segment_for_writes_and_for_other_copies()
    {
        Assert.Contains("851 bytes needs 1001", _room.TryReserve(First, 851), StringComparison.Ordinal);
        Assert.Null(_room.TryReserve(First, 850));
        Assert.Null(_room.TryReserve(First, 500));

        Assert.Contains("500 of them reserved", _room.TryReserve(Second, 351), StringComparison.Ordinal);
        Assert.Null(_room.TryReserve(Second, 350));
    }

    [Fact]
    public void Other_logs_cannot_take_what_the_copy_still_needs()
    {
        var files = new ReservingFileSystem(_disk, _room);
        Assert.Null(_room.TryReserve(First, 600));
        Assert.Equal((1000, 400), (files.FreeBytes(First), files.FreeBytes(Second)));

        Write(200);
        _room.Measure();
        Assert.Equal(600, files.FreeBytes(Second));

        _disk.ReportedFreeBytes = 499;
        _room.Measure();
        Assert.NotNull(_room.FullReason);

        _room.Release(First);
        _room.Measure();
        Assert.Null(_room.FullReason);
    }

    [Fact]
    public void The_directories_of_copies_are_read_between_measurements_only_when_room_is_short()
    {
        Assert.Null(_room.TryReserve(First, 600));
        Write(200);

        _disk.ReportedFreeBytes = 750;
        Assert.Equal(150, _room.FreeFor(Second));
        Assert.Null(_room.CheckRoom(200));

        _disk.ReportedFreeBytes = 749;
        Assert.Equal(349, _room.FreeFor(Second));
    }

    [Fact]
    public void A_reservation_ends_when_its_copy_stops_growing()
    {
        Assert.Null(_room.TryReserve(First, 600));
        Measure(DiskRoom.MaxIdleRounds - 1);
        Write(100);
        Measure(DiskRoom.MaxIdleRounds);
        Assert.Equal(500, _room.FreeFor(Second));

        Measure(1);

        Assert.Equal(1000, _room.FreeFor(Second));
    }

    private void Measure(int rounds)
    {
        for (var round = 0; round < rounds; round++)
            _room.Measure();
    }

    private void Write(int bytes)
    {
        Directory.CreateDirectory(First);
        File.WriteAllBytes(Path.Combine(First, "copy"), new byte[bytes]);
    }
}
