using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Clocks;

namespace GrainDb.Cluster.Tests.Clocks;

public sealed class ClockFileTests
{
    [Fact]
    public void It_counts_as_absent_only_if_its_directory_lacks_it()
    {
        using var directory = new TestDirectory();
        var (files, node) = (new NativeFileSystem(), Path.Combine(directory.Path, "node"));

        Assert.ThrowsAny<IOException>(() => ClockFile.TryLoad(files, node));
        Directory.CreateDirectory(node);
        Assert.Null(ClockFile.TryLoad(files, node));
    }
}
