using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;

namespace GrainDb.Engine.Tests.Storage;

public sealed class SparseSegmentTests
{
    [Theory]
    [InlineData(0, true)]
    [InlineData(long.MaxValue / 2, false)]
    public void Holes_are_allocated_only_above_the_reserve_of_the_node_and_no_byte_changes(long reserve, bool fills)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux finds holes");
        using var directory = new TemporaryDirectory();
        var path = Path.Combine(directory.Path, "segment");
        var content = new byte[1 << 20];
        content.AsSpan(0, 100).Fill(7);
        using (var file = File.Create(path))
        {
            file.Write(content, 0, 100);
            file.SetLength(content.Length);
        }

        var disk = new NativeFileSystem();
        var room = new DiskRoom(disk, directory.Path, () => reserve, segmentBytes: 0);
        var files = new SegmentFiles(new ReservingFileSystem(disk, room), directory.Path, WalOptions.Default);

        Assert.Equal(fills ? content.Length : 100, files.SecureRoom(path, end: 100, content.Length));
        Assert.Equal(fills, NativeCalls.MeasureHoles(path) == 0);
        Assert.Equal(content, File.ReadAllBytes(path));
    }
}
