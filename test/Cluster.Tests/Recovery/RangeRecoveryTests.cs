using System.Reflection;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Failover;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Recovery;

/// <summary>
/// What the simulator lacks of a recovery: lost and damaged files, the end of intents, and the list of lost writes.
/// </summary>
[OnlyInCi]
public sealed class RangeRecoveryTests : IAsyncLifetime
{
    private readonly TestDirectory _directory = new();
    private GrainDbCluster _cluster = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() =>
        _cluster = await GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false
        );

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_range_goes_on_from_one_of_two_replicas_and_the_anchor_decides_its_intent()
    {
        var (pair, anchor) = (await CreateAsync("pair", 2), await CreateAsync("anchor", 3));
        var (kept, lost) = (pair.Order[0], pair.Order[1]);
        var id = new TransactionId(_cluster.Service<HybridLogicalClock>(kept).Now(), 1);
        var work = new TransactionWork
        {
            Transaction = id,
            ReadTimestamp = id.Began,
            Deadline = id.Began.Add(TimeSpan.FromMinutes(1)),
            Generation = 1,
            Writes = [new("both"u8.ToArray(), WriteKind.Put, default, "", default, null)],
        };
        var prepared = await _cluster
            .Service<RangeRouter>(kept)
            .Leader(pair.Id)
            .PrepareAsync(new(work, [anchor.Id, pair.Id]));
        await _cluster.Service<IReplicaStore>(lost).StopAsync(pair.Id);
        await pair.Host(kept).RetireAsync(pair.Id);
        Assert.Null(
            (
                await _cluster
                    .Service<RangeRouter>(kept)
                    .Leader(anchor.Id)
                    .CommitAsync(new(work, [pair.Id], prepared.PrepareTimestamp))
            ).Failure
        );
        await pair.Host(lost).UnloadAsync(pair.Id, Token);
        Directory.Delete(_cluster.Service<NodeStorage>(lost).DirectoryOf(pair.Id), recursive: true);
        await pair.Host(lost).FindAsync(pair.Id);

        var (recovery, request) = (_cluster.Service<IRecovery>(kept), new RecoveryRequest([], null));
        await RefusesAsync(ErrorCode.WouldLoseReplicas, recovery.PreviewAsync(new([$"Silo_{lost}"], null), Token));
        await RefusesAsync(ErrorCode.NodeNotFound, recovery.PreviewAsync(new(["other"], null), Token));
        await RefusesAsync(ErrorCode.PlanOutdated, recovery.RecoverAsync(request, "0123456789abcdef", Token));
        var preview = await RecoverAsync(kept, request);

        Assert.Equal(
            (1, false, 0),
            (Assert.Single(preview.Ranges).Content!.Keys, preview.MayStillServe, preview.TornTransactions.Count)
        );
        Assert.True((await _cluster.GetAsync(lost, "pair", "first")).Found);
        Assert.True((await _cluster.GetAsync(lost, "pair", "both")).Found);
        Assert.Empty((await ListLostAsync(kept, "pair")).Writes);
        Assert.Empty((await recovery.PreviewAsync(request, Token)).Ranges);
        await _cluster.Keyspaces(kept).DeleteAsync("pair", Token);
    }

    [LongFact]
    public async Task A_range_of_which_nothing_remains_begins_empty_and_its_node_lists_the_keys_when_it_returns()
    {
        var lost = (await CreateAsync("single", 1)).Order[0];
        var kept = (lost + 1) % 3;
        await _cluster.StopAsync(lost);
        await _cluster.UntilAsync(() => Task.FromResult(!_cluster.Service<INodes>(kept).IsUp($"Silo_{lost}")));

        Assert.Null(Assert.Single((await RecoverAsync(kept, new([$"Silo_{lost}"], null))).Ranges).Source);
        Assert.Null((await _cluster.PutAsync(kept, "single", "second", "value")).Failure);
        await _cluster.RestartAsync(lost);

        Assert.True(await _cluster.GetAsync(lost, "single", "first") is { Failure: null, Found: false });
        Assert.True((await _cluster.GetAsync(lost, "single", "second")).Found);
        Assert.Equal("first"u8.ToArray(), Assert.Single((await ListLostAsync(kept, "single")).Writes).Key.ToArray());
    }

    [LongFact]
    public async Task The_recovery_of_a_catalog_can_be_repeated_after_it_has_stopped_at_any_use_of_a_file()
    {
        await CreateAsync("kept", 3);
        for (var node = 0; node < 3; node++)
            await _cluster.StopAsync(node);
        var files = DispatchProxy.Create<IWalFileSystem, FailingFiles>();
        var catalog = new StoppedCatalog(
            files,
            Path.Combine(_directory.Path, "Silo_0"),
            "Silo_0",
            ["Silo_1", "Silo_2"],
            TimeProvider.System
        );
        var (plan, attempts) = (catalog.Preview().Plan, 0);

        Exception? last;
        do
        {
            ((FailingFiles)files).Left = ++attempts;
            last = Record.Exception(() => catalog.Recover(plan));
        } while (last is null || ((FailingFiles)files).Left < 0);

        Assert.True(attempts > 20);
        Assert.Contains("already the only voter", last.Message, StringComparison.Ordinal);
        await _cluster.RestartAsync(0);
        await RecoverAsync(0, new([], null));
        Assert.True((await _cluster.GetAsync(0, "kept", "first")).Found);
    }

    [LongFact]
    public async Task A_recovery_whose_source_turns_out_damaged_names_the_file_and_a_way_out_that_works()
    {
        var pair = await CreateAsync("pair", 2);
        var (kept, lost) = (pair.Order[0], pair.Order[1]);
        var folder = _cluster.Service<NodeStorage>(kept).DirectoryOf(pair.Id);
        await _cluster.StopAsync(lost);
        await _cluster.UntilAsync(() => Task.FromResult(!_cluster.Service<INodes>(kept).IsUp($"Silo_{lost}")));
        var replica = pair.Host(kept).FindSlot(pair.Id)!;
        ((IRunOwner)replica.Replica!).Freeze();
        await replica.Checkpoints!.NowAsync();
        var (recovery, request) = (_cluster.Service<IRecovery>(kept), new RecoveryRequest([$"Silo_{lost}"], "pair"));
        var plan = (await recovery.PreviewAsync(request, Token)).Plan;
        var run = Directory.GetFiles(folder, "*.run").Single();
        using (var file = _cluster.Service<NodeStorage>(kept).Files.Open(run))
            file.Write(0, "damage"u8);
        _cluster.Service<RunStorage>(kept).Cache.Clear();

        var id = (await recovery.RecoverAsync(request, plan, Token)).Id;

        var topology = _cluster.Service<IClusterTopology>(kept);
        await _cluster.UntilAsync(async () =>
            (await topology.GetOperationAsync(id, Token))!.WaitingFor is { } reason
            && reason.Contains(run, StringComparison.Ordinal)
            && reason.Contains($"graindb give-up {pair.Id}", StringComparison.Ordinal)
        );
        var damage = _cluster.Service<IRangeDamage>(kept);
        await damage.GiveUpAsync(pair.Id, (await damage.PreviewAsync(pair.Id, Token)).Plan, Token);
        await _cluster.UntilAsync(async () =>
            (await topology.GetOperationAsync(id, Token))!.State == OperationState.Done
        );
        Assert.Null((await _cluster.PutAsync(kept, "pair", "second", "value")).Failure);
    }

    private static async Task RefusesAsync(ErrorCode code, Task request) =>
        Assert.Equal(code, (await Assert.ThrowsAsync<GrainDbException>(() => request)).Failure.Code);

    private async Task<WatchedRange> CreateAsync(string name, int factor)
    {
        await _cluster
            .Keyspaces(0)
            .CreateAsync(new KeyspaceDescriptor { Name = name, ReplicationFactor = factor }, Token);
        return await WatchedRange.FindAsync(_cluster, name);
    }

    private async Task<RecoveryPreview> RecoverAsync(int node, RecoveryRequest request)
    {
        var recovery = _cluster.Service<IRecovery>(node);
        var preview = await recovery.PreviewAsync(request, Token);
        var id = (await recovery.RecoverAsync(request, preview.Plan, Token)).Id;
        await _cluster.UntilAsync(async () =>
            (await _cluster.Service<IClusterTopology>(node).GetOperationAsync(id, Token))!.State == OperationState.Done
        );
        return preview;
    }

    private async Task<LostWritePage> ListLostAsync(int node, string keyspace)
    {
        LostWritePage page = null!;
        await _cluster.UntilAsync(async () =>
            (
                page = await _cluster
                    .Service<IFailover>(node)
                    .ListLostAsync(keyspace, default, 10, GrainDbCluster.Timeout, Token)
            ).Missing
                is []
        );
        return page;
    }

#pragma warning disable CA1852 // A dispatch proxy's base must be open: the proxy derives from it.
    internal class FailingFiles : DispatchProxy
#pragma warning restore CA1852
    {
        private readonly NativeFileSystem _files = new();

        /// <summary>All calls after so many fail.</summary>
        public int Left { get; set; } = int.MaxValue;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            Left-- <= 0
                ? throw new TimeoutException()
                : targetMethod!.Invoke(_files, BindingFlags.DoNotWrapExceptions, null, args, null);
    }
}
