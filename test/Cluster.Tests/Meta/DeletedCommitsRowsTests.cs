using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Cluster.Tests.Meta;

/// <summary>What the catalog keeps of deleted keyspaces, in both of its lists.</summary>
public sealed class DeletedCommitsRowsTests
{
    private readonly Dictionary<string, byte[]> _rows = new(StringComparer.Ordinal)
    {
        [MetaRows.CatalogKey] = MetaRows.Encode(new CatalogRow(Guid.Empty, NextRangeId: 2, 1)),
    };

    public DeletedCommitsRowsTests() => Run(NodeRow.FormatOf080);

    private CatalogSnapshot View =>
        CatalogSnapshot.FromRows(
            _rows.Select(row => new ScanItem(
                MetaRows.Bytes(row.Key),
                new Timestamp(1),
                MetaRows.ContentType,
                row.Value
            ))
        );

    [Fact]
    public void Ten_times_the_deletions_write_at_most_twelve_times_the_bytes()
    {
        var bytes = Enumerable.Range(1, 100).Select(number => Delete($"tenant{number}", (ulong)number)).ToList();

        Assert.InRange(bytes.Sum(), 1, 12 * bytes.Take(10).Sum());
    }

    [Fact]
    public void The_oldest_name_makes_room_and_then_counts_for_every_name()
    {
        Delete("again", 5);
        Delete("oldest", 10);
        for (var number = 0; number < DeletedCommitsRow.MaxNames - 2; number++)
            Delete($"tenant{number}", 20);
        Delete("again", 30);
        var rows = _rows.Count;
        AssertNoted(false, "mine", since: 1);

        Delete("newest", 40);

        Assert.Equal(rows, _rows.Count);
        AssertNoted(true, "mine", since: 10);
        AssertNoted(false, "mine", since: 11);
        AssertNoted(true, "tenant0", since: 20);
        AssertNoted(true, "again", since: 30);
        AssertNoted(true, "newest", since: 40);
    }

    [Fact]
    public void The_last_release_finds_each_name_in_its_one_row_which_still_counts_after_the_upgrade()
    {
        Run(NodeRow.FormatOf070);
        Delete("first", 10);
        Delete("second", 20);
        Assert.Equal(2, MetaRows.Decode<DeletedCommitsRow>(_rows[MetaRows.DeletedCommitsKey]).Last.Count);
        Assert.Equal(2, MetaRows.Decode<DeletedCommitsRow>(_rows[MetaRows.DeletedKeyspacesKey]).Last.Count);

        Run(NodeRow.FormatOf080);
        Delete("third", 30);

        AssertNoted(true, "first", since: 10);
        AssertNoted(false, "first", since: 11);
        AssertNoted(true, "third", since: 30);
    }

    private void Run(int format) =>
        _rows[MetaRows.NodeKey("n1")] = MetaRows.Encode(
            new NodeRow("n1", Guid.Empty, "local", Weight: 1, NodeState.Active, Http: null) { RecordFormat = format }
        );

    /// <returns>The bytes of the rows that were written.</returns>
    private int Delete(string keyspace, ulong at)
    {
        var view = View;
        MetaChange[] changes =
        [
            view.DeletedCommits.Note(view, keyspace, new(at)),
            view.DeletedKeyspaces.Note(view, keyspace, new(at)),
        ];
        foreach (var change in changes)
            _rows[change.Key] = change.Row!;
        return changes.Sum(change => change.Row!.Length);
    }

    private void AssertNoted(bool expected, string keyspace, ulong since)
    {
        Assert.Equal(expected, View.DeletedCommits.MayInclude(new(since), name => name == keyspace));
        Assert.Equal(expected, View.DeletedKeyspaces.MayInclude(new(since), name => name == keyspace));
    }
}
