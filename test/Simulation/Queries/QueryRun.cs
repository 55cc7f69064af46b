using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Records;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Adversaries;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;
using GrainDb.Simulation.Requests;

namespace GrainDb.Simulation.Queries;

/// <summary>What one seed gave.</summary>
/// <param name="Violation">The first broken promise; null if all hold.</param>
/// <param name="RowsByIndex">The matches that indexes found.</param>
/// <param name="RowsByScan">Those that scans found.</param>
/// <param name="ChangedWays">The pages that left the index of their order.</param>
internal sealed record QueryRunResult(string? Violation, int RowsByIndex, int RowsByScan, int ChangedWays)
{
    /// <summary>The matches that lenient queries found by an index with lenient entries.</summary>
    public int RowsByLenientEntries { get; init; }

    /// <summary>The typed queries that an index answered before its widening had ended.</summary>
    public int AnswersBeforeWidening { get; init; }

    /// <summary>The keys that the steps of deletions have counted.</summary>
    public int DeletedKeys { get; init; }
}

/// <summary>
/// Random queries over random values, from one seed. Indexes are built under writers, and have rival indexers, while
/// nodes die, clocks differ, disks fail, and the ranges of keys and entries split.
/// </summary>
internal static class QueryRun
{
    public static QueryRunResult One(int seed, Trace trace, bool isLenient = false, bool withDeletions = false)
    {
        var world = new World(seed, trace);
        var keys = new QueriedKeys(world.NewRandom("profile"), isLenient: isLenient)
        {
            DrawsRanks = seed % 4 == 0,
            SpansIndexes = seed % 2 == 0,
        };
        using var cluster = new SimulatedCluster(
            world,
            Profile.WithUsualTimes(seed % 4 == 0 ? 5 : 3) with
            {
                HasRuns = seed % 2 == 0,
                IndexBatch = keys.Draw.Any(1, 1, 4, 100),

                // With such short slices most scans reach the lane, and wait for their turn in place of an index.
                Capacity = new()
                {
                    SliceRows = world.NewRandom("slices").Next(1, 6),
                    DeletionKeys = 1 + (seed % 5),
                    LargeDeletion = seed % 7 == 0 ? 2 : 1,
                },
                BulkWrites = 3,
                MissesBeforeChange = keys.SpansIndexes ? 2 : NodeBounds.Default.MissesBeforeChange,
            }
        );
        var keyspace = RequestHistory.Keyspace with { Retention = TimeSpan.FromDays(7) }; // for the judge
        cluster.Create(
            seed % 3 == 0
                ? keyspace with
                {
                    Partitioning = KeyspacePartitioning.Hash,
                    Partitions = 3,
                    SplitKeys = [],
                }
                : keyspace
        );
        cluster.BeginTroubles();

        for (var number = 0; number < 2; number++)
        {
            new QueryClient(cluster, new(cluster, $"writer{number}"), keys).StartWriting();
            new QueryClient(cluster, new(cluster, $"reader{number}"), keys).StartAsking();
        }

        for (var number = 0; withDeletions && number < 2; number++)
            new DeletingClient(cluster, new(cluster, $"deleter{number}"), keys).Start();

        new RivalIndexers(cluster).Start();
        foreach (var index in keys.Indexes)
        {
            cluster.WaitUpTo(2);
            cluster.Insist("a new index", node =>
                node.Node.Queries.Indexes.CreateAsync(keyspace.Name, index, notAfter: default, CancellationToken.None)
            );
        }

        // Under troubles few queries get an answer. Late resolutions keep acknowledged writes as intents.
        cluster.Network.HoldsUp = message =>
            TimeSpan.FromMilliseconds(
                message.Content is RangeMessage { Content: Resolution[] } && cluster.Random.Next(4) == 0 ? 100 : 0
            );
        cluster.Wait(TimeSpan.FromSeconds(3));
        cluster.Network.HoldsUp = null;
        for (var count = 0; count < 4; count++)
            world.Schedule(TimeSpan.FromSeconds(8 * cluster.Random.NextDouble()), owner: null, () => Disturb(cluster));
        new RequestTroubles(cluster).Run();
        cluster.AwaitJobs();
        cluster.Expect(
            cluster.Catalog.KeyspaceRows.Count(row => SystemNames.HasEntries(row.Keyspace.Name)) == keys.Indexes.Length,
            "the keyspaces of entries are not those of the indexes"
        );

        // With no other writer, such an intent is the only sign that an index is behind.
        cluster.Network.HoldsUp = message =>
            TimeSpan.FromMilliseconds(message.Content is RangeMessage { Content: Resolution[] } ? 100 : 0);
        new QueryClient(cluster, new(cluster, "lone"), keys).AskAfterOwnWrites();
        cluster.Network.HoldsUp = null;
        new QueryJudge(cluster, keys).Judge();

        var found = keys
            .Answers.SelectMany(answer => answer.Pages)
            .ToLookup(page => page.Index is not null, page => page.Page.Figures.Matched);
        var changed = keys.Answers.Count(answer => answer.Pages[0].LeftIndex is not null);
        return new(world.Failures.FirstOrDefault(), found[true].Sum(), found[false].Sum(), changed)
        {
            DeletedKeys = keys.Deletions.SelectMany(deletion => deletion.Steps).Sum(each => each.Step.Deleted),
            RowsByLenientEntries = keys
                .Answers.SelectMany(answer => answer.Pages)
                .Where(page => page.LenientMarks > 0)
                .Sum(page => page.Page.Figures.Matched),
            AnswersBeforeWidening = keys.Answers.Count(answer =>
                answer.Query.IsTyped && answer.Pages[0] is { Index: not null, LenientMarks: null }
            ),
        };
    }

    /// <summary>Splits the entries of an index, or has it built anew.</summary>
    private static void Disturb(SimulatedCluster cluster)
    {
        if (
            !cluster.AreThingsBreaking
            || cluster.Any(cluster.Catalog.Indexes.Values).FindEntries(cluster.Catalog) is not { } entries
        )
            return;
        byte[] key = [IndexLayout.EntryMark, (byte)cluster.Random.Next(SortKey.Composite)];
        if (cluster.Random.Next(6) > 0)
            Splitter.Split(cluster, entries.Find(key).Id, key);
        else
            cluster.Begin(cluster[cluster.Any(cluster.Names)], node =>
                node.Catalog.UpdateAsync(
                    view => IndexRows.Rebuild(view, entries.Keyspace.Name, cluster.NewId),
                    CancellationToken.None
                )
            );
    }
}
