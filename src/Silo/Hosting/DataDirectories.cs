using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Exit;

namespace GrainDb.Silo.Hosting;

/// <summary>Checks and locks data directories before nodes start in them.</summary>
public static class DataDirectories
{
    /// <summary>Creates the directory if it does not exist, and writes a test file in it.</summary>
    /// <exception cref="StartRefusedException">The process cannot write in the directory.</exception>
    public static void RequireUsable(string setting, string directory, Action<string> create)
    {
        ArgumentNullException.ThrowIfNull(create);
        var probe = Path.Combine(directory, $".writable-{Environment.ProcessId}");
        try
        {
            create(directory);
            File.WriteAllBytes(probe, [1]);
            File.Delete(probe);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException(
                $"{setting} {directory}: not a usable directory: {exception.Message.ReplaceLineEndings(" ")}",
                exception
            );
        }
    }

    /// <summary>
    /// Locks the embedded cluster's data directory for this process. Each node locks its own directory too. This lock
    /// also covers the shared membership table, and gives one error instead of one for each node.
    /// </summary>
    public static FileLock LockEmbedded(EmbeddedOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        var path = Path.Combine(options.DataDirectory, "embedded.lock");
        var held = FileLock.TryTake(path)
            ?? throw new StartRefusedException(
                $"{Settings.Data.Option} {options.DataDirectory}: in use by another graindb process ({path} is locked)"
            );
        held.Write($"{Environment.ProcessId}\n");
        return held;
    }
}
