using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Tests.Planning;

/// <summary>A strong keyspace is told which backups save it.</summary>
public sealed class BackupsPatchTests
{
    private static readonly KeyspaceDescriptor Shop = new() { Name = "shop" };

    private readonly RegionCatalog _catalog = new(3, "eu");

    public BackupsPatchTests() => _catalog.Create(Shop);

    [Fact]
    public void An_application_that_knows_nothing_of_the_setting_can_still_create_it()
    {
        var changed = Patch(KeyspaceBackups.Never);

        Assert.True(KeyspaceRules.SameConfiguration(changed, Shop));
        Assert.False(KeyspaceRules.SameConfiguration(changed, Shop with { Backups = KeyspaceBackups.Always }));
    }

    [Fact]
    public void Only_an_eventual_keyspace_can_be_left_to_full_backups() =>
        Assert.Equal(ErrorCode.UnsupportedForFamily, RefusalOf(KeyspaceBackups.Full));

    private KeyspaceDescriptor Patch(KeyspaceBackups backups) =>
        KeyspacePatches.Apply(_catalog.Snapshot, "shop", new(Retention: null) { Backups = backups });

    private ErrorCode RefusalOf(KeyspaceBackups backups) =>
        Assert.Throws<GrainDbException>(() => Patch(backups)).Failure.Code;
}
