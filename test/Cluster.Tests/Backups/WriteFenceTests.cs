using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Backups;

/// <summary>Clients that write while a restore of everything replaces the keyspaces of a new cluster.</summary>
[OnlyInCi]
public sealed class WriteFenceTests : IAsyncLifetime
{
    private static readonly KeyWrite Put = new(
        "k"u8.ToArray(),
        WriteKind.Put,
        "v"u8.ToArray(),
        "text/plain",
        default,
        null
    );

    private readonly TestDirectory _backups = new();
    private BackupCluster _nodes = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private GrainDbCluster Cluster => _nodes.Cluster;

    public async ValueTask InitializeAsync()
    {
        _nodes = await BackupCluster.StartAsync(1, _backups);
        await _nodes.BackUpAsync(new("empty"));
    }

    public async ValueTask DisposeAsync()
    {
        await _nodes.DisposeAsync();
        _backups.Dispose();
    }

    [LongTheory]
    [InlineData("default")]
    [InlineData("cache")]
    public async Task A_put_that_is_acknowledged_after_the_first_check_fails_the_restore(string keyspace)
    {
        var error = await RestoreHeldAsync(
            view => view.RunningJob is not null,
            async () => Assert.Null(await PutAsync(keyspace))
        );

        Assert.Contains($"'{keyspace}' has keys", error, StringComparison.Ordinal);
        Assert.Null(await PutAsync(keyspace));
    }

    [Fact]
    public async Task No_write_is_acknowledged_after_the_last_check()
    {
        var (transactions, underWay) = (Cluster.Transactions(0), new WriteFence(Cluster.Service<CatalogCache>(0)));

        var error = await RestoreHeldAsync(
            view => view.IsFenced,
            async () =>
            {
                var whole = await transactions.TransactAsync(
                    new() { Writes = [new("default", Put, Increment: null)] },
                    GrainDbCluster.Timeout,
                    Cancellation
                );
                Assert.All([await PutAsync("default"), await PutAsync("cache"), whole.Failure], failure =>
                    Assert.Equal(ErrorCode.Unavailable, failure?.Code)
                );
                var row = SagaRows.Put("row"u8.ToArray(), "{}"u8.ToArray(), ConditionKind.None);
                var ofSaga = await Cluster
                    .Service<SagaRows>(0)
                    .WriteAsync(SystemKeyspaces.Sagas, [row], null, mayRepeatStamp: false, GrainDbCluster.Timeout);
                Assert.Contains("a restore is replacing", ofSaga.Failure?.Detail, StringComparison.Ordinal);
                var begun = (
                    await transactions.BeginAsync(
                        new(null, ReadOnly: false, default, TransactionLimits.DefaultDuration),
                        GrainDbCluster.Timeout,
                        Cancellation
                    )
                ).Id;
                Assert.Null(await transactions.WriteAsync(begun, "default", Put, GrainDbCluster.Timeout, Cancellation));
                Assert.Equal(
                    Outcome.Unknown,
                    (await transactions.CommitAsync(begun, apiKeyId: null, null, GrainDbCluster.Timeout, Cancellation))
                        .Failure
                        ?.Outcome
                );
                Assert.Equal(Outcome.Unknown, underWay.Confirm(new WriteResult()).Failure?.Outcome);
            }
        );

        Assert.Null(error);
        // Its answer came only after the restore.
        Assert.Equal(Outcome.Unknown, underWay.Confirm(new WriteResult()).Failure?.Outcome);
        Assert.Null(await PutAsync("default"));
    }

    private async Task<Failure?> PutAsync(string keyspace) =>
        keyspace == "default"
            ? (await Cluster.PutAsync(0, keyspace, "k", "v")).Failure
            : (
                await Cluster
                    .Service<IEventualStore>(0)
                    .WriteAsync(
                        keyspace,
                        new()
                        {
                            Key = Put.Key,
                            Kind = EventualWriteKind.Put,
                            Value = Put.Value,
                        },
                        EventualLevel.One,
                        null,
                        GrainDbCluster.Timeout,
                        Cancellation
                    )
            ).Failure;

    /// <summary>
    /// Restores everything, and holds the first write of the catalog after a view while something else happens.
    /// </summary>
    /// <returns>The error of the job.</returns>
    private async Task<string?> RestoreHeldAsync(Func<CatalogSnapshot, bool> after, Func<Task> meanwhile)
    {
        var (came, goesOn) = (
            new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            new TaskCompletionSource()
        );
        var meta = Cluster.Service<CatalogCache>(0);
        GrainDbCluster.FilesOf(Cluster.Nodes[0]).Disturbance = (path, isSync) =>
        {
            if (
                isSync
                && path.Contains($"/ranges/{RangeId.Meta}/", StringComparison.Ordinal)
                && path.EndsWith(".log", StringComparison.Ordinal) // no write waits for the sync of the log's slot
                && after(meta.Current!)
                && came.TrySetResult()
            )
                goesOn.Task.Wait();
        };
        BackupJob job;
        try
        {
            job = await _nodes.BeginAsync(new RestoreRequest("empty"));
            await came.Task.WaitAsync(Hanging.Limit, Cancellation);
            await meanwhile();
        }
        finally
        {
            goesOn.SetResult();
        }

        return await _nodes.ErrorOfAsync(job);
    }
}
