using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Nodes;
using GrainDb.Engine.Partitions;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Cluster.Tests.Eventual;

/// <summary>No node deletes eventual data because it cannot read it.</summary>
public sealed class DamagedPartitionTests : IAsyncLifetime
{
    private const int Keys = 200;

    private static readonly int[] Nodes = [0, 1, 2];

    private readonly TestDirectory _directory = new();
    private GrainDbCluster _cluster = null!;
    private EventualClient _client = null!;
    private RangeId _range;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var often = new StorageOptions { MaintenanceInterval = TimeSpan.FromMilliseconds(100) };
        _cluster = await GrainDbCluster.StartAsync(_directory, [1, 1, 1], often, new Network(), buriesFast: false);
        _client = await _cluster.CreateEventualAsync("carts", ConflictPolicy.Siblings, partitions: 1);
        foreach (var some in Enumerable.Range(0, Keys).Chunk(20))
        {
            var puts = some.Select(key => _client.PutAsync(0, $"k{key}", ValueOf(key), EventualLevel.All));
            Assert.All(await Task.WhenAll(puts), put => Assert.Null(put.Failure));
        }

        _range = (await StatusAsync()).Descriptor.Id;
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [LongFact]
    public async Task Without_a_sound_replica_the_files_stay_until_an_operator_lets_the_partition_begin_empty()
    {
        foreach (var node in Nodes)
            await _cluster.Service<EventualHost>(node).UnloadAsync(_range, Token);
        var logs = Array.ConvertAll(Nodes, node => Damage(node, "wal-*.log", 10_000));

        var refusal = (await _client.GetAsync(0, "k0", EventualLevel.One)).Failure!;
        await AwaitRoundsAsync();

        Assert.Equal(ErrorCode.Unavailable, refusal.Code);
        Assert.Contains("graindb recover", refusal.Detail, StringComparison.Ordinal);
        Assert.All((await StatusAsync()).Replicas, replica => Assert.Equal(ReplicaState.Broken, replica.State));
        Assert.All(logs, log => Assert.True(File.Exists(log)));

        Assert.Null((await RecoverAsync()).Source);

        Assert.Empty(await _client.ValuesAsync(1, "k0", EventualLevel.All));
        Assert.Null((await _client.PutAsync(2, "k0", "new", EventualLevel.All)).Failure);
        Assert.All(Nodes, node => Assert.NotEmpty(Directory.GetFiles(AsideOf(node), "wal-*.log")));
    }

    [LongFact]
    public async Task A_replica_whose_directory_has_come_back_is_not_set_aside()
    {
        var hosts = Array.ConvertAll(Nodes, _cluster.Service<EventualHost>);
        var places = Array.ConvertAll(Nodes, node => _cluster.Service<NodeStorage>(node).DirectoryOf(_range));
        var id = hosts[0].IdOf(_range)!.Value;
        foreach (var host in hosts)
            await host.UnloadAsync(_range, Token);
        Array.ForEach(places, place => Directory.Move(place, $"{place}.away"));
        Assert.Null(await hosts[0].FindAsync(_range, id));

        Directory.Move($"{places[0]}.away", places[0]);
        await hosts[0].SetAsideIfLostAsync(_range, id, () => Assert.Fail("its files are back"));

        Assert.Equal(Keys, (await hosts[0].FindAsync(_range, id))!.GetFigures().Keys);
    }

    [LongFact]
    public async Task One_sound_replica_restores_the_others_whose_files_go_aside()
    {
        foreach (var node in Nodes[..2])
        {
            await _cluster.Service<EventualHost>(node).UnloadAsync(_range, Token);
            Damage(node, "wal-*.log", 10_000);
        }

        await _client.GetAsync(2, "k0", EventualLevel.One);
        await _cluster.UntilAgreedAsync("carts");

        Assert.Equal(Keys, await CountAsync());
        Assert.All(Nodes[..2], node => Assert.NotEmpty(Directory.GetFiles(AsideOf(node), "wal-*.log")));
    }

    [LongFact]
    public async Task Replicas_that_are_damaged_in_different_blocks_lose_nothing_in_a_recovery()
    {
        foreach (var node in Nodes)
        {
            var host = _cluster.Service<EventualHost>(node);
            ((IRunOwner)host.FindOpen(_range)!).Freeze();
            await host.UnloadAsync(_range, Token);
            Damage(node, "*.run", 20_000 + (node * 30_000));
            var storage = _cluster.Service<NodeStorage>(node);
            Assert.True(
                _cluster.Service<RunStorage>(node).Scrub(storage.Files, storage.DirectoryOf(_range), _ => true)
            );
        }

        Assert.Null((await _client.PutAsync(0, "meanwhile", "v", EventualLevel.One)).Failure);
        await AwaitRoundsAsync();

        Assert.Equal(3, (await RecoverAsync()).Lost.Count);

        Assert.Equal(Keys, await CountAsync());
        Assert.Equal(["v"], await _client.ValuesAsync(1, "meanwhile", EventualLevel.All));
        Assert.All(Nodes, node => Assert.NotEmpty(Directory.GetFiles(AsideOf(node), "*.run")));
        Assert.Contains(Nodes, node => Directory.GetFiles(AsideOf(node), "*.run").Length > 1); // sound runs stay too
        Assert.All(Nodes, node => Assert.Equal(0, _cluster.Service<RunStorage>(node).DamagedReplicas));
    }

    [LongFact]
    public async Task A_damaged_log_of_hints_goes_aside()
    {
        var folder = Path.Combine(_directory.Path, "Silo_2", "hints");
        await _cluster.StopAsync(2);
        var log = Directory.GetFiles(folder, "wal-*.log", SearchOption.AllDirectories).Single();
        await File.WriteAllTextAsync(log, "damage", Token);

        await _cluster.RestartAsync(2);

        await _cluster.UntilAsync(() => Task.FromResult(_cluster.Service<NodeHints>(2).Store is not null));
        var aside = Assert.Single(Directory.GetDirectories(folder, "aside-*"));
        var kept = Assert.Single(Directory.GetFiles(aside, "wal-*.log"));
        Assert.Equal("damage", await File.ReadAllTextAsync(kept, Token));
    }

    [LongFact]
    public async Task No_empty_log_of_hints_takes_the_place_of_one_that_is_away()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows moves no directory with open files");
        var (hints, folder) = (_cluster.Service<NodeHints>(2), Path.Combine(_directory.Path, "Silo_2", "hints"));
        Assert.True((await hints.CloseAsync(new(_range, 1))).IsClosed); // a record for the checkpoint

        Directory.Move(folder, folder + ".away");
        Assert.Throws<WalBrokenException>(() => hints.Store!.Checkpoint(Token));
        await hints.TryOpenAsync();
        Assert.Null(hints.Store);
        Directory.Move(folder + ".away", folder);
        await hints.TryOpenAsync();

        Assert.NotNull(hints.Store);
        Assert.Single(Directory.GetDirectories(folder));
    }

    private static string ValueOf(int key)
    {
        var bytes = new byte[750];
#pragma warning disable CA5394 // the bytes only have to resist compression
        new Random(key).NextBytes(bytes);
#pragma warning restore CA5394
        return Convert.ToBase64String(bytes);
    }

    private string Damage(int node, string pattern, int offset)
    {
        var storage = _cluster.Service<NodeStorage>(node);
        var path = Directory.GetFiles(storage.DirectoryOf(_range), pattern).Min(StringComparer.Ordinal)!;
        using IWalFile file = storage.Files.Open(path);
        file.Write(offset, "damage"u8);
        return path;
    }

    private string AsideOf(int node) =>
        Assert.Single(Directory.GetDirectories(Path.Combine(_directory.Path, $"Silo_{node}", "ranges"), "*.aside-*"));

    private async Task<RangeStatus> StatusAsync() =>
        (await _cluster.View(0).GetRangesAsync("carts", unhealthyOnly: false, Token))[0];

    /// <summary>Each node has opened its replica, and has then decided twice whether to set it aside.</summary>
    private async Task AwaitRoundsAsync()
    {
        await _cluster.UntilAsync(async () =>
            (await StatusAsync()).Replicas.All(each => each.State != ReplicaState.Idle)
        );
        foreach (var loop in Nodes.Select(node => _cluster.Service<Engine.Wiring.Node>(node).Partitions.Damaged))
        {
            var rounds = loop.Rounds;
            await _cluster.UntilAsync(() => Task.FromResult(loop.Rounds > rounds + 2));
        }
    }

    private async Task<StrandedRange> RecoverAsync()
    {
        var (recovery, request) = (_cluster.Service<IRecovery>(0), new RecoveryRequest([], null));
        var preview = await recovery.PreviewAsync(request, Token);
        var id = (await recovery.RecoverAsync(request, preview.Plan, Token)).Id;
        await _cluster.UntilAsync(async () =>
            (await _cluster.Service<IClusterTopology>(0).GetOperationAsync(id, Token))!.State == OperationState.Done
        );
        await _cluster.UntilAsync(async () =>
            (await StatusAsync()).Replicas.All(each => each.State == ReplicaState.Member)
        );
        await _cluster.RefreshViewsAsync();
        Assert.Empty((await recovery.PreviewAsync(request, Token)).Ranges);
        return Assert.Single(preview.Ranges);
    }

    private async Task<int> CountAsync()
    {
        var found = 0;
        for (var key = 0; key < Keys; key++)
            found += (await _client.ValuesAsync(key % 3, $"k{key}", EventualLevel.All)).Count(value =>
                value == ValueOf(key)
            );
        return found;
    }
}
