using System.Text;
using System.Text.Json;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Engine.Tests.Replicas;

/// <summary>What a node makes of its files after a race, or after work that was left half done.</summary>
public sealed class NodeFilesTests : IDisposable
{
    private readonly TransactionCluster _cluster = new(seed: 1);

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void A_slow_refresh_does_not_replace_a_later_copy_of_the_catalog()
    {
        var file = CatalogOf(_cluster.NextNode().Host);
        file.Save(new Timestamp(2), [new ScanItem("row"u8.ToArray(), new(2), "", default)]);
        var later = file.TryRead();

        file.Save(new Timestamp(1), []);

        Assert.NotNull(later);
        Assert.Equal(later, file.TryRead());
    }

    [Fact]
    public void Ten_times_the_changes_of_the_catalog_write_at_most_twelve_times_the_bytes()
    {
        var node = _cluster.NextNode().Host;

        Assert.InRange(BytesOf(changes: 100), 1, 12 * BytesOf(changes: 10));

        long BytesOf(int changes)
        {
            var (file, before) = (CatalogOf(node), node.Machine.Disk.BytesWritten);
            for (var last = 1; last <= changes; last++)
                file.Save(new((ulong)last), Enumerable.Range(1, last).Select(row => Row($"row{row}", row)));
            return node.Machine.Disk.BytesWritten - before;
        }
    }

    [Fact]
    public void The_next_process_finds_the_rows_of_each_saved_catalog()
    {
        var node = _cluster.NextNode().Host;
        var file = CatalogOf(node);
        for (var version = 2; version < 20; version++)
        {
            file = version == 10 ? CatalogOf(node) : file;

            file.Save(new((ulong)version), [Row("changed", version), Row("kept", 1), Row($"only{version}", version)]);

            Assert.Equal([$"changed={version}", "kept=1", $"only{version}={version}"], RowsIn(CatalogOf(node)));
        }
    }

    [Fact]
    public void A_catalog_of_the_last_release_is_read_and_one_with_a_damaged_log_counts_as_absent()
    {
        var node = _cluster.NextNode().Host;
        var (file, directory) = (CatalogOf(node), node.Machine.Settings.DataDirectory);
        var old =
            """{"format":1,"confirmedAt":"2026-01-01T00:00:00Z","rows":[{"key":"a","version":1,"value":"MQ=="}]}"""u8;
        Engine.Storage.DurableFile.Replace(node.Machine.Disk, Path.Combine(directory, "catalog.json"), old);
        Assert.Equal(["a=1"], RowsIn(file));

        file.Save(new(2), [Row("a", 2)]);
        node.Machine.Disk.FlipBit(Path.Combine(directory, "catalog-0.jsonl"), offset: 8, bit: 1);

        Assert.Null(file.TryRead());
    }

    [Fact]
    public void A_recovery_counts_a_replica_as_gone_whose_deletion_has_begun()
    {
        var (range, machine) = (_cluster.RangeOf("ordered", "a"), _cluster.LeaderOf("ordered", "a").Machine);
        machine.Start(); // the replica is idle then
        var node = machine.Program;
        node.Storage.RetireReplica(range.Id, range.Replicas[0].Id);

        Assert.Null(
            _cluster.Run(CoordinatingNode.On(node), () =>
                node.Node.Repairs.Remains.AnswerAsync(new(range.Id, [range], Window: null))
            )
        );
    }

    private static CatalogFile CatalogOf(NodeProcess node) =>
        new(node.Machine.Settings, node.Storage, node.Time, NullLogger<CatalogFile>.Instance);

    private static ScanItem Row(string key, int version) =>
        new(Encoding.UTF8.GetBytes(key), new((ulong)version), "", JsonSerializer.SerializeToUtf8Bytes(version));

    private static IEnumerable<string> RowsIn(CatalogFile file) =>
        JsonSerializer
            .Deserialize(file.TryRead(), CatalogFile.CatalogFileJson.Default.Content)!
            .Rows.Select(row => $"{row.Key}={Encoding.UTF8.GetString(row.Value.Span)}");
}
