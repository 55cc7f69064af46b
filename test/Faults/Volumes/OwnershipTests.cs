using System.Net;
using System.Security.Cryptography;
using GrainDb.Faults.Clusters;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Volumes;

/// <summary>
/// The path of a node's directory leads to other files, or another process takes the directory. Three nodes have the
/// cluster's own membership, with its certificates.
/// </summary>
public sealed class OwnershipTests
{
    private const string OtherFiles = "has other files than those with which this process started";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongTheory]
    [InlineData(1, true)]
    [InlineData(1, false)]
    [InlineData(3, true)]
    public async Task An_old_copy_below_the_mount_point_is_not_served(int nodes, bool openFilesFail)
    {
        await using var run = await StartAsync(nodes);
        var replicas = await MoveToNewVolumesAsync(run);
        var (put, deleted) = await PutAndDeleteAsync(run);

        foreach (var disk in run.Nodes.Select(node => node.FaultyDisk!))
        {
            disk.Unmount();
            if (openFilesFail)
                disk.Fail(FaultyDisk.Any, FaultyDisk.Any);
        }

        var copies = run.Nodes.Select(node => Digest(node.DataDirectory)).ToList();
        await Task.WhenAll(run.Nodes.Select(node => node.LogsAsync(OtherFiles, Token)));
        foreach (var node in run.Nodes)
            await node.AnswersAsync("/health/ready?exclude=disk", HttpStatusCode.ServiceUnavailable, Token);
        Assert.All(await Task.WhenAll(put.Concat(deleted).Select(key => run.GetAsync($"kv/{key}"))), answer =>
            Assert.True(answer.IsUnavailable, answer.ToString())
        );
        await run.AssertPutsFailAsync();
        Assert.Equal(copies, run.Nodes.Select(node => Digest(node.DataDirectory)));
        foreach (var node in run.Nodes)
            node.FaultyDisk!.Mount();

        await run.PutAsync("strong", 1);
        for (var i = 0; i < 3; i++) // enough for new segments
            await run.RequireAsync(HttpMethod.Put, $"kv/strong/large{i}", $"\"{new string('x', 500_000)}\"");
        await run.FinishAsync(replicas);
    }

    [LongTheory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_node_that_has_started_on_an_old_copy_leaves_its_volume_alone(int nodes)
    {
        await using var run = await StartAsync(nodes);
        var replicas = await MoveToNewVolumesAsync(run);
        await PutAndDeleteAsync(run);
        await run.KillAsync();
        foreach (var node in run.Nodes)
            node.FaultyDisk!.Unmount();
        var volumes = run.Nodes.Select(DigestOfVolume).ToList();
        await run.StartAgainAsync();

        foreach (var node in run.Nodes)
            node.FaultyDisk!.Mount();
        await run.AssertPutsFailAsync();
        await Task.WhenAll(run.Nodes.Select(node => node.LogsAsync(OtherFiles, Token)));
        await Task.WhenAll(run.Nodes.Select(node => node.StopAsync(Token)));

        Assert.Equal(volumes, run.Nodes.Select(DigestOfVolume));
        await run.StartAgainAsync();
        await run.FinishAsync(replicas);
    }

    [LongTheory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_node_takes_its_lock_again_after_a_remount(int nodes)
    {
        await using var run = await StartAsync(nodes);
        var (replicas, node) = (await run.ServingReplicasAsync(), run.Nodes[0]);

        Remount(node);
        await VolumeRun.UntilAsync(() =>
            Task.FromResult(
                Command.Try("flock", "--nonblock", Path.Combine(node.DataDirectory, "LOCK"), "true") is null
                    ? "the directory is not locked"
                    : null
            )
        );

        await using var replay = Replay(node);
        await using var second = node.StartTwin();
        foreach (var refused in new[] { replay, second })
        {
            Assert.Equal(2, await refused.ExitAsync(Token));
            Assert.Contains("is in use by another process", refused.Errors, StringComparison.Ordinal);
        }

        await run.FinishAsync(replicas);
    }

    [LongTheory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_node_whose_directory_another_process_has_taken_ends(int nodes)
    {
        await using var run = await StartAsync(nodes);
        var (replicas, node) = (await run.ServingReplicasAsync(), run.Nodes[0]);
        await run.PutAsync("strong", 20);
        node.Pause();
        node.FaultyDisk!.Unmount(); // its open files still work, through the old mount
        node.FaultyDisk.Mount();
        await using (var replay = Replay(node))
            await replay.EndsWellAsync(Token);
        var replayed = DigestOfVolume(node);

        node.Resume();

        Assert.Equal(2, await node.EndsAsync(Token));
        Assert.Contains(
            $"graindb: node {node.Name}: another process has taken the data directory",
            node.Log,
            StringComparison.Ordinal
        );
        Assert.Equal(replayed, DigestOfVolume(node));
        node.Start();
        await node.ReadyAsync(Token);
        await run.FinishAsync(replicas);
    }

    [LongTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nodes_that_have_started_before_their_mounts_end_when_those_come(bool hasOwnMembership)
    {
        await using var run = await StartAsync(3, hasOwnMembership);
        var (replicas, late) = (await run.ServingReplicasAsync(), run.Nodes.Skip(1).ToList());
        await run.KillAsync();
        late.ForEach(node => node.FaultyDisk!.Unmount());
        var volumes = late.ConvertAll(DigestOfVolume);
        foreach (var node in run.Nodes)
            node.Start();
        await Task.WhenAll(late.Select(node => node.LogsAsync(hasOwnMembership ? "[9100]" : "[1000]", Token)));

        late.ForEach(node => node.FaultyDisk!.Mount());

        foreach (var node in late)
        {
            Assert.Equal(2, await node.EndsAsync(Token));
            Assert.Contains("If its volume was mounted late, start the node again", node.Log, StringComparison.Ordinal);
        }

        Assert.Equal(volumes, late.ConvertAll(DigestOfVolume));
        late.ForEach(node => node.Start());
        await Task.WhenAll(run.Nodes.Select(node => node.ReadyAsync(Token)));
        await run.FinishAsync(replicas);
    }

    /// <summary>Its supervisor would start it again on the old copy.</summary>
    [LongFact]
    public async Task A_node_that_fails_while_its_volume_is_away_ends_only_when_that_is_back()
    {
        await using var run = await StartAsync(3);
        var (replicas, node) = (await run.ServingReplicasAsync(), run.Nodes[1]);
        await run.KillAsync();
        File.Delete(Path.Combine(node.DataDirectory, "cluster", "node.pem"));
        node.Start();
        await node.LogsAsync("[9100]", Token); // it waits for a certificate, and reads its files in each round

        node.FaultyDisk!.Unmount();
        await node.LogsAsync("the process has failed, and ends when its volume is back", Token);
        Assert.True(node.IsRunning);
        node.FaultyDisk.Mount();

        Assert.NotEqual(0, await node.EndsAsync(Token));
        await run.StartAgainAsync();
        await run.FinishAsync(replicas);
    }

    private static async Task<VolumeRun> StartAsync(int nodes, bool? hasOwnMembership = null)
    {
        var run = await VolumeRun.StartOnFaultyDisksAsync(nodes, hasOwnMembership ?? nodes > 1);
        try
        {
            await run.CreateAsync("strong");
            await run.CreateAsync("eventual", "eventual");
            return run;
        }
        catch
        {
            await run.DisposeAsync();
            throw;
        }
    }

    /// <summary>As an operator who leaves the old files below the mount point.</summary>
    /// <returns>The ids of the replicas.</returns>
    private static async Task<List<string>> MoveToNewVolumesAsync(VolumeRun run)
    {
        await run.PutAsync("strong", 20);
        await run.PutAsync("eventual", 20);
        var replicas = await run.ServingReplicasAsync();
        await Task.WhenAll(run.Nodes.Select(node => node.StopAsync(Token)));
        foreach (var disk in run.Nodes.Select(node => node.FaultyDisk!))
        {
            disk.Unmount();
            Command.Run("cp", "--archive", $"{disk.Medium}/.", disk.MountPoint);
            disk.Mount();
        }

        await run.StartAgainAsync();
        return replicas;
    }

    /// <returns>A new key and a deleted older one, of each keyspace.</returns>
    private static async Task<(string[] Put, string[] Deleted)> PutAndDeleteAsync(VolumeRun run)
    {
        var older = run.AcknowledgedKeys;
        string[] put = [(await run.PutAsync("strong", 20))[^1], (await run.PutAsync("eventual", 20))[^1]];
        foreach (var key in older)
            await run.DeleteAsync(key);
        return (put, [.. older.DistinctBy(key => key.Split('/')[0], StringComparer.Ordinal)]);
    }

    private static void Remount(ClusterNode node)
    {
        node.FaultyDisk!.Disconnect();
        node.FaultyDisk.Unmount();
        node.FaultyDisk.Mount();
    }

    private static GrainDbProcess Replay(ClusterNode node) =>
        GrainDbProcess.Start(Path.GetTempPath(), "wal", "replay", node.DataDirectory);

    private static string DigestOfVolume(ClusterNode node) => Digest(Path.Combine(node.FaultyDisk!.Medium, node.Name));

    /// <summary>A line for each file, with its hash.</summary>
    private static string Digest(string directory) =>
        string.Join(
            '\n',
            Directory
                .GetFiles(directory, "*", SearchOption.AllDirectories)
                .Order(StringComparer.Ordinal)
                .Select(path => $"{path} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}")
        );
}
