using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Catalog;

public sealed class CatalogRowsTests
{
    private static readonly CatalogRows Known = CatalogRows.Of([
        Row(MetaRows.CatalogKey, 5),
        Row("gone", 2),
        Row("kept", 3),
    ]);

    [Fact]
    public void Changes_add_replace_and_delete_rows_and_leave_the_others_decoded()
    {
        var after = Known.After([
            Change("added", previous: 0),
            Change(MetaRows.CatalogKey, previous: 5),
            Change("gone", previous: 2) with
            {
                Deleted = true,
            },
        ])!;

        Assert.Equal(["added", MetaRows.CatalogKey, "kept"], after.All.Select(row => row.Key));
        Assert.Equal((9UL, 5UL), (after.Version.Value, Known.Version.Value));
        Assert.Same(Known.All.Last(), after.All.Last());
    }

    [Theory]
    [InlineData(MetaRows.CatalogKey, 7)]
    [InlineData("kept", 0)]
    [InlineData("unknown", 4)]
    public void A_change_that_replaces_another_version_asks_for_a_scan(string key, ulong previous) =>
        Assert.Null(Known.After([Change(key, previous)]));

    private static ScanItem Row(string key, ulong version) => new(MetaRows.Bytes(key), new(version), "", default);

    private static RangeChange Change(string key, ulong previous) =>
        new(MetaRows.Bytes(key), new(9), Deleted: false, new(previous), default, "", default, default);
}
