using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Queries;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Queries;

namespace GrainDb.Simulation.Tests;

/// <summary>
/// Builds and steps of several chunks. Queries hide an entry too many, so these tests compare the entries themselves.
/// </summary>
[OnlyInCi]
public sealed class IndexChunkTests : IDisposable
{
    private const int Rows = 200;
    private const string Field = "{'path':'$.n'}";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>With more than one, a build sends files in place of batches.</summary>
    private int _replicas = 1;

    /// <summary>It starts at its first use, because its nodes see only the deliberate errors from before.</summary>
    private CalmQueries Calm =>
        field ??= new(
            seed: 1,
            partitions: 0,
            change: profile =>
                profile with
                {
                    IndexBatch = 4,
                    HasRuns = true,
                    Capacity = profile.Capacity with { DeletionKeys = Rows, LargeDeletion = Rows },
                },
            replicas: _replicas
        );

    private SimulatedCluster Cluster => Calm.Cluster;

    private CatalogIndex Index => Cluster.Catalog.Indexes.Values.Single();

    private string Indexing => Cluster.Leading(Index.FindEntries(Cluster.Catalog)!.Ranges[0].Id)!;

    private string LeadingKeys => Cluster.Leading(Cluster.Catalog.FindActive(QueriedKeys.Keyspace)!.Ranges[0].Id)!;

    public void Dispose() => Calm.Dispose();

    [Theory]
    [InlineData(true, null)]
    [InlineData(true, nameof(IndexFaults.NoChunkEnd))]
    [InlineData(false, null)]
    [InlineData(false, nameof(IndexFaults.NoDoing))]
    public void A_successor_completes_a_chunk_at_its_snapshot(bool isOfBuild, string? error)
    {
        using var made = error is null ? null : DeliberateErrors.Make(typeof(IndexFaults), error);
        if (!isOfBuild)
            Calm.CreateIndex(Field);
        WriteAll(version: 1);
        if (isOfBuild)
            Calm.BeginIndex(Field);
        AwaitBatches(12);

        var (indexing, keys) = (Indexing, LeadingKeys);
        Assert.NotEqual(indexing, keys);
        Cluster.MachineOf(indexing).LosePower();
        WriteAll(version: 2);
        Cluster.Restart(indexing);

        Assert.Equal(error is null, HasRightEntries());
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, null)]
    [InlineData(false, nameof(IndexFaults.NoBatchCheck))]
    public void A_late_batch_of_another_indexer_is_refused(bool isInOtherRange, string? error)
    {
        using var made = error is null ? null : DeliberateErrors.Make(typeof(IndexFaults), error);
        Calm.CreateIndex(Field);
        if (isInOtherRange)
            SplitEntries([IndexLayout.EntryMark]);
        var rival = Cluster.Running.First(node => node.Name != Indexing);
        var held = 0;
        WriteAll(version: 1);
        AwaitBatches(2);

        Cluster.Network.HoldsUp = message =>
        {
            var isHeld = message.From == rival.Name && IsBatch(message.Content);
            held += isHeld ? 1 : 0;
            return isHeld ? TimeSpan.FromSeconds(2) : TimeSpan.Zero;
        };
        Cluster.Begin(rival, async node =>
            await new Indexer(Index, node.Node.Queries.Context).RoundAsync(CancellationToken.None).Quietly()
        );
        Assert.True(HasRightEntries());
        WriteAll(version: 2);
        Assert.True(HasRightEntries());
        Cluster.Wait(Timeout);

        Assert.NotEqual(0, held);
        Assert.Equal(error is null, HasRightEntries());
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(RunFaults.FileAtPresent))]
    public void A_late_file_of_another_indexer_brings_no_entry_back(string? error)
    {
        using var made = error is null ? null : DeliberateErrors.Make(typeof(RunFaults), error);
        _replicas = 3;
        WriteAll(version: 1);
        Calm.BeginIndex(Field);
        AwaitBatches(2);
        var indexing = Indexing;
        var rival = Cluster.Running.First(node => node.Name != indexing);
        var isHeld = false;

        // The first indexer gets no further keys until the rival has sent a file.
        Cluster.Network.HoldsUp = message =>
        {
            var content = (message.Content as RangeMessage)?.Content;
            if (message.From == indexing && !isHeld && content is RangeChanges)
                return TimeSpan.FromMilliseconds(500);
            if (message.From != rival.Name || content is not RangeEntries)
                return TimeSpan.Zero;
            isHeld = true;
            return Timeout;
        };
        Cluster.Begin(rival, async node =>
        {
            for (var indexer = new Indexer(Index, node.Node.Queries.Context); !isHeld; )
                await indexer.RoundAsync(CancellationToken.None);
        });
        Assert.True(Cluster.Until(() => isHeld, Timeout));
        Assert.True(HasRightEntries());
        WriteAll(version: 2);
        Assert.True(HasRightEntries());

        Cluster.Wait(Timeout);

        Assert.Equal(error is null, HasRightEntries());
    }

    [Fact]
    public void A_successor_completes_a_chunk_of_files_after_all_nodes_have_lost_their_power()
    {
        _replicas = 3;
        WriteAll(version: 1);
        Calm.BeginIndex(Field);
        AwaitBatches(12);

        foreach (var node in Cluster.Names)
            Cluster.MachineOf(node).LosePower();
        foreach (var node in Cluster.Names)
            Cluster.Restart(node);
        WriteAll(version: 2);

        Assert.True(HasRightEntries());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_build_goes_on_through_splits_and_gives_its_memory_back(int replicas)
    {
        _replicas = replicas;
        WriteAll(version: 1);
        Calm.BeginIndex(Field);
        AwaitBatches(2);
        Assert.NotEqual(0, Cluster[Indexing].Node.Replicas.Memory.BytesOf(MemoryPart.Indexes));

        Splitter.Split(Cluster, Cluster.Catalog.FindActive(QueriedKeys.Keyspace)!.Ranges[0].Id, Key(Rows - 10));
        SplitEntries(Index.Layout.EntriesOf([], """{"n":1100}"""u8)[0]);

        Assert.True(HasRightEntries());
        Assert.Equal(2, Cluster.Catalog.FindActive(QueriedKeys.Keyspace)!.Ranges.Count);
        Assert.All(Cluster.Running, node => Assert.Equal(0, node.Node.Replicas.Memory.BytesOf(MemoryPart.Indexes)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(25)]
    public void A_walk_finds_the_old_values_of_near_and_of_distant_keys(int distance)
    {
        WriteAll(version: 1);
        Calm.CreateIndex(Field);
        Assert.True(HasRightEntries());

        // Each write is a commit of its own, so a range that may look up only four changes has to walk.
        var indexing = Indexing;
        Cluster.Kill(indexing);
        for (var number = 0; number < 8 * distance; number += distance)
            Calm.Write(($"k{number:000}", number % 3 == 0 ? null : "{'n':'7'}"), ($"k{number:000}+", "{'n':8}"));
        Cluster.Restart(indexing);

        Assert.True(HasRightEntries());
    }

    /// <summary>The error stands for a catalog by which a node of 0.7.0 is still there.</summary>
    [Theory]
    [InlineData(null)]
    [InlineData(nameof(IndexFaults.NoDifferences))]
    public void A_successor_takes_the_stale_entries_of_keys_that_have_come_back(string? error)
    {
        WriteAll(version: 1);
        Calm.CreateIndex(Field);
        Assert.True(HasRightEntries());
        Cluster.Insist("a deletion", async node =>
        {
            var all = IndexFeed.ScanOf(Index, Timestamp.Zero, limit: 1, resumeKey: null);
            await node.Requests.Transactions.DeleteRangeAsync(
                QueriedKeys.Keyspace,
                all,
                null,
                request => request,
                Timeout,
                CancellationToken.None
            );
            var now = node.Timestamps.Now().Add(TimeSpan.FromMilliseconds(100));
            var pair = await node.Node.Queries.Context.AskAsync(Index, now, Timeout, CancellationToken.None);
            Cluster.Expect(pair.HasStaleEntries, "the indexer has not passed the deletion");
        });

        var indexing = Indexing;
        Cluster.Kill(indexing);
        WriteAll(version: 2);
        using var made = DeliberateErrors.Make(typeof(IndexFaults), error);
        Cluster.Restart(indexing);

        Assert.True(HasRightEntries());
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"k{number:000}");

    private static bool IsBatch(object? content) =>
        (content as RangeMessage)?.Content switch
        {
            RangeTransact transact => transact.Request.Writes is PackedWrites,
            RangeCommit commit => commit.Work.Packed is not null,
            _ => false,
        };

    /// <summary>The entries have another order than their keys.</summary>
    private void WriteAll(int version) =>
        Calm.Write(
            Enumerable
                .Range(0, Rows)
                .Select(number => ($"k{number:000}", (string?)$"{{'n':{(version * 1000) + (number * 37 % Rows)}}}"))
        );

    private void SplitEntries(byte[] key)
    {
        Splitter.Split(Cluster, Index.FindEntries(Cluster.Catalog)!.Ranges[0].Id, key);
        Assert.True(Cluster.Until(() => Index.FindEntries(Cluster.Catalog)!.Ranges.Count == 2, Timeout));
    }

    /// <summary>Waits until the first range has the entries of so many batches, and far from all.</summary>
    private void AwaitBatches(int count)
    {
        Cluster.World.RunUntil(() => Stored() >= count * 4, Timeout);
        Assert.InRange(Stored(), count * 4, Rows / 2);

        long Stored() =>
            Index
                .FindEntries(Cluster.Catalog)
                ?.Ranges.Sum(range => Cluster.Serving(range.Id)?.Replica.GetFigures().Keys ?? 0)
            ?? 0;
    }

    private bool HasRightEntries()
    {
        var isRight = false;
        Cluster.Insist("the entries", async node =>
        {
            var now = node.Timestamps.Now();
            var pair = await node.Node.Queries.Context.AskAsync(Index, now, Timeout, CancellationToken.None);
            if (!pair.Shows(now))
                throw new GrainDbException(Index.NotReady($"{pair}"));
            var rows = await node.ScanAllAsync(QueriedKeys.Keyspace, Timeout, pair.Done);
            var entries = await node.ScanAllAsync(Index.Entries, Timeout);
            isRight = rows
                .Items.SelectMany(row => Index.Layout.EntriesOf(row, EntrySet.Lenient))
                .Order(ByteOrder.Instance)
                .SequenceEqual(entries.Items.Skip(1).Select(entry => entry.Key.ToArray()), ByteOrder.Instance);
        });
        Assert.Empty(Cluster.World.Failures);
        return isRight;
    }
}
