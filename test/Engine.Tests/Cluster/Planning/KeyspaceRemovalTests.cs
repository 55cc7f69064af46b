using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Tests.Planning;

public sealed class KeyspaceRemovalTests
{
    [Fact]
    public void A_keyspace_with_more_ranges_than_a_commit_has_writes_goes_in_pages_and_keeps_its_first_range()
    {
        var catalog = new RegionCatalog(1, "eu");
        catalog.Write(MetaChange.Put(new KeyspaceDescriptor { Name = "wide" }, KeyspaceState.Closed));
        for (var id = 1; id <= 10_001; id++)
        {
            var start = Encoding.ASCII.GetBytes($"{id:00000}");
            var range = new RangeDescriptor(new RangeId(id), "wide", start, null, 1, [new("eu1", Guid.Empty)]);
            catalog.Write(MetaChange.Put(MetaRows.RangeKey(range.Id), range));
        }

        var snapshot = catalog.Snapshot;
        for (var isLast = false; !isLast; snapshot = catalog.Snapshot)
        {
            var map = snapshot.FindKeyspace("wide")!;
            Assert.Equal(new RangeId(1), map.Ranges[0].Id);
            (var rows, isLast) = KeyspaceRemoval.Next(snapshot, map);
            Assert.InRange(rows.Count, 1, 9_999); // the catalog's row is written too
            catalog.Write([.. rows]);
        }

        Assert.Null(snapshot.FindKeyspace("wide"));
        Assert.Equal([RangeId.Meta], snapshot.Ranges.Select(range => range.Id));
    }
}
