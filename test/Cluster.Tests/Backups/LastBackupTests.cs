using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Nodes;
using GrainDb.Engine.Partitions;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Backups;

/// <summary>The scheduled backup that an eventual keyspace waits for when it is deleted.</summary>
public sealed class LastBackupTests
{
    private const int Slow = 2;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task It_has_what_only_a_slow_replica_has_and_no_write_is_taken_behind_it()
    {
        var exports = new SlowExports();
        using var directory = new TestDirectory();
        using var backups = new TestDirectory();
        var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (name, services) =>
            {
                (services.Node.BackupDirectory, services.Node.BackupEvery) = (backups.Path, TimeSpan.FromMinutes(30));
                if (name == $"Silo_{Slow}")
                    services.AddSingleton<IIncomingGrainCallFilter>(exports);
            }
        );
        await using var saved = new BackupCluster(cluster, new(), backups.Path);
        await cluster.UntilAsync(async () => (await saved.Backups.ListAsync(Token)).Backups.Count > 0);
        var carts = await cluster.CreateEventualAsync("carts", ConflictPolicy.Siblings, partitions: 1);
        Assert.Null((await carts.PutAsync(0, "all", "1", EventualLevel.All)).Failure);
        var range = cluster.Service<CatalogCache>(0).Current!.FindActive("carts")!.Ranges[0];
        var configuration = cluster.Service<EventualPartitions>(Slow).Find(range.Id)!.Configuration.Version;
        var replica = await cluster.Service<EventualHost>(Slow).FindAsync(range.Id, range.On($"Silo_{Slow}")!.Id);
        await replica!.WriteAsync(PutOf("alone"u8), configuration);

        // A node with an older view of the catalog sends such a request.
        EventualWriteResult? late = null;
        exports.Meanwhile = async () =>
            late = await cluster
                .Service<EventualCoordinator>(0)
                .WriteAsync(range.Id, new(configuration, PutOf("late"u8), EventualLevel.One, null, Hanging.Limit));
        await cluster.Keyspaces(0).DeleteAsync("carts", Token);
        await cluster.UntilAsync(() =>
            Task.FromResult(cluster.Service<CatalogCache>(Slow).Current!.FindKeyspace("carts") is null)
        );
        await saved.RestoreAsync(new RestoreRequest("latest", Keyspace: "carts"));
        await cluster.RefreshViewsAsync();

        Assert.Equal(["1"], await carts.ValuesAsync(0, "all", EventualLevel.Quorum));
        Assert.Equal(["1"], await carts.ValuesAsync(0, "alone", EventualLevel.Quorum));
        Assert.Equal(
            Failure.NotApplied(ErrorCode.RangeMoved, $"the keyspace of partition {range.Id} is deleted"),
            late?.Failure
        );
        Assert.Empty(await carts.ValuesAsync(0, "late", EventualLevel.Quorum));
    }

    private static EventualWrite PutOf(ReadOnlySpan<byte> key) =>
        new()
        {
            Key = key.ToArray(),
            Kind = EventualWriteKind.Put,
            Value = "1"u8.ToArray(),
            ContentType = "text/plain",
        };

    /// <summary>Answers later than other backups wait after a quorum.</summary>
    private sealed class SlowExports : IIncomingGrainCallFilter
    {
        public Func<Task>? Meanwhile { get; set; }

        public async Task Invoke(IIncomingGrainCallContext context)
        {
            if (
                Meanwhile is { } meanwhile
                && context is { Grain: IEventualReplicaGrain, MethodName: nameof(IEventualReplicaGrain.ExportAsync) }
            )
                await Task.WhenAll(Task.Run(meanwhile), Task.Delay(TimeSpan.FromMilliseconds(600)));
            await context.Invoke();
        }
    }
}
