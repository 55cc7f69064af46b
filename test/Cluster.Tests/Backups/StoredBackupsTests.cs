using GrainDb.Engine.Backups;
using GrainDb.Grains.Node;

namespace GrainDb.Cluster.Tests.Backups;

public sealed class StoredBackupsTests
{
    [Fact]
    public async Task One_object_that_the_store_has_lost_does_not_fail_the_listing() =>
        Assert.Equal("cannot read 0", Assert.Single((await ListAsync(new(objects: 1, goesAway: false))).Unread));

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task A_backup_that_is_not_found_stops_the_pruning_unless_a_listing_lacks_it(bool isDeleted, int unread)
    {
        var store = new FailingStore(objects: 1, goesAway: false);
        store.Opening = () =>
        {
            store.Objects = isDeleted ? 0 : 1;
            throw new FileNotFoundException();
        };

        Assert.Equal(unread, (await ListAsync(store)).Unread.Count);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(100, false)]
    public Task A_store_that_fails_as_a_whole_fails_the_listing(int objects, bool goesAway) =>
        Assert.ThrowsAsync<BackupStoreException>(() => ListAsync(new(objects, goesAway)));

    private static async Task<BackupListing> ListAsync(FailingStore bucket)
    {
        var node = new NodeOptions
        {
            Name = "a",
            DataDirectory = "unused",
            BootstrapNodes = ["a"],
            BackupDirectory = "s3://bucket",
        };
        using var store = new NodeStore(node, files: null!, [new(BucketKind.S3, _ => bucket)]);
        var stored = new StoredBackups(store, PoolScheduler.Instance, TimeProvider.System);
        return await stored.ListAsync(TestContext.Current.CancellationToken);
    }

    private sealed class FailingStore(int objects, bool goesAway) : IBucketStore
    {
        public string? Account => null;

        public int Objects { get; set; } = objects;

        public Func<BackupFile>? Opening { get; set; }

        public IReadOnlyList<StoredBackup> List() =>
            [.. Enumerable.Range(0, Objects).Select(index => new StoredBackup($"{index}", ""))];

        public bool Contains(string name) => goesAway ? throw new BackupStoreException("no answer") : true;

        public BackupFile Open(string name) =>
            Opening?.Invoke() ?? throw new BackupStoreException($"cannot read {name}");

        public IBackupUpload BeginUpload(BackupLink backup, long expectedBytes) => throw new NotSupportedException();

        public void DiscardUploads(IReadOnlyList<BackupLink> failed, DateTimeOffset now) =>
            throw new NotSupportedException();

        public void Delete(string name) => throw new NotSupportedException();

        public void Dispose() { }
    }
}
