using GrainDb.Engine.Backups;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;
using GrainDb.Membership;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.Hosting;

/// <summary>Checks and locks data directories before nodes start in them.</summary>
internal static class DataDirectories
{
    /// <summary>A mount of backups that hangs must not keep the node from starting.</summary>
    private static readonly TimeSpan BackupsTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Creates the directory if it does not exist, and writes a test file in it.</summary>
    /// <exception cref="StartRefusedException">The process cannot write in the directory.</exception>
    public static void RequireUsable(string setting, string directory, Action<string> create)
    {
        var probe = Path.Combine(directory, $".writable-{Environment.ProcessId}");
        try
        {
            create(directory);
            File.WriteAllBytes(probe, [1]);
            FilesInUse.TryRepeat(() => File.Delete(probe));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException(
                $"{setting} {directory}: not a usable directory: {exception.Message.ReplaceLineEndings(" ")}",
                exception
            );
        }
    }

    /// <exception cref="StartRefusedException">The process may not use some file in a node's directory.</exception>
    public static void RequirePermissions(string node, string directory)
    {
        if (FilePermissions.OfProcess.CheckNode(directory) is { } problem)
            throw new StartRefusedException($"node {node}: {problem}");
    }

    /// <summary>
    /// Returns a warning if backups cannot be written; otherwise null. That is no reason to refuse the start, because a
    /// restore only reads.
    /// </summary>
    public static async Task<string?> CheckBackupsAsync(string directory)
    {
        if (BucketAddress.IsOne(directory))
            return null; // the first backup tells
        var checking = Task.Run(() => FilePermissions.OfProcess.CheckBackups(directory));
        await ((Task)checking).WaitAsync(BackupsTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var problem = checking.IsCompleted
            ? await checking
            : $"it did not respond within {BackupsTimeout.TotalSeconds} s";
        return problem is null ? null : $"{Settings.Backups.Option} {directory}: backups will fail: {problem}";
    }

    /// <summary>
    /// Locks the embedded cluster's data directory for this process. Each node locks its own directory too. This lock
    /// also covers the shared membership table, and gives one error instead of one for each node.
    /// </summary>
    /// <exception cref="StartRefusedException">It is locked, or has files that this process may not use.</exception>
    public static FileLock LockEmbedded(EmbeddedOptions options)
    {
        if (FilePermissions.OfProcess.Check(options.DataDirectory, IsOfEmbedded) is { } problem)
            throw new StartRefusedException($"{Settings.Data.Option} {options.DataDirectory}: {problem}");
        var path = Path.Combine(options.DataDirectory, "embedded.lock");
        var held = FileLock.TryTake(path)
            ?? throw new StartRefusedException(
                $"{Settings.Data.Option} {options.DataDirectory}: in use by another graindb process ({path} is locked)"
            );
        held.Write($"{Environment.ProcessId}\n");
        return held;
    }

    /// <summary>
    /// The lock of <see cref="LockEmbedded"/> ends with its mount, and a process takes only the locks of its nodes
    /// again. So a start takes the nodes' directories before it changes the files that the nodes share. A process that
    /// has lost its locks then ends.
    /// </summary>
    /// <exception cref="StartRefusedException">A node runs in this directory.</exception>
    internal static void TakeOver(EmbeddedOptions options, string node)
    {
        if (!PathStatus.UnlessDenied(() => Founding.HasData(node)))
            return;
        RequirePermissions(Path.GetFileName(node), node);
        try
        {
            DirectoryOwnership.AcquireOnce(new NativeFileSystem(), node).Dispose();
        }
        catch (IOException exception)
        {
            var reason =
                exception is DirectoryLockedException
                    ? $"in use by another graindb process ({node} is locked)"
                    : exception.Message;
            throw new StartRefusedException($"{Settings.Data.Option} {options.DataDirectory}: {reason}", exception);
        }
    }

    private static bool IsOfEmbedded(string path) =>
        Path.GetFileName(path) is "embedded.lock" or "embedded.json" or "regions.json" or "cluster";
}
