using GrainDb.Engine.Wal;
using GrainDb.Silo.Hosting;

namespace GrainDb.Silo.Tests.Hosting;

public sealed class FencedFileSystemTests
{
    [Fact]
    public async Task After_the_fence_nothing_changes_a_file_not_even_through_a_handle_from_before()
    {
        using var directory = new TemporaryDirectory();
        var files = new FencedFileSystem(new NativeFileSystem());
        files.CreateDirectory(directory["empty"]);
        using var file = files.Create(directory["log"]);
        file.Write(0, "old"u8);

        await files.CloseAsync();

        Action[] changes =
        [
            () => file.Write(0, "new"u8),
            () => file.SetLength(0),
            () => file.Preallocate(4096),
            file.Sync,
            file.SyncData,
            () => files.Open(directory["log"]),
            () => files.Create(directory["other"]),
            () => files.Delete(directory["log"]),
            () => files.Rename(directory["log"], directory["other"]),
            () => files.CreateDirectory(directory["other"]),
            () => files.DeleteDirectory(directory["empty"]),
            () => files.TryLockDirectory(directory.Path),
        ];
        Assert.All(changes, change => Assert.Throws<WalIOException>(change));
        var content = new byte[file.Length];
        file.Read(0, content);
        Assert.Equal("old"u8, content);
        Assert.Equal(
            ["empty", "log"],
            Directory.EnumerateFileSystemEntries(directory.Path).Select(Path.GetFileName).Order()
        );
    }

    [Fact]
    public void Closing_waits_for_the_last_call_that_is_under_way()
    {
        var calls = new RunningCalls();
        Assert.True(calls.TryEnter() && calls.TryEnter());
        var closed = calls.CloseAsync();

        Assert.False(calls.TryEnter());
        calls.Leave();
        Assert.False(closed.IsCompleted);
        calls.Leave();
        Assert.True(closed.IsCompleted);
    }
}
