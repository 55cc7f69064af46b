using System.Collections.Concurrent;
using GrainDb.Cli.Running;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Cli.Backups;

/// <summary>Finds the backup that <c>latest</c> means in a directory or bucket, without a server.</summary>
internal static class LatestInStore
{
    /// <summary>A week has two thousand backups, and each manifest takes a round trip or two.</summary>
    private const int MaxAtOnce = 16;

    /// <summary>The word alone means the server's own store, so a job in its container needs no address.</summary>
    public static string WithPlace(string given) =>
        given == LatestBackup.Name && Environment.GetEnvironmentVariable("GrainDb__Backups") is [_, ..] place
            ? $"{place.TrimEnd('/')}/{given}"
            : given;

    /// <summary>Replaces <c>latest</c> at the end of a path or address by the name of a file.</summary>
    /// <exception cref="VerbException">A restore of <c>latest</c> would be refused.</exception>
    public static string Resolve(string given, IBackupStore? bucket, string? database)
    {
        if (Path.GetFileName(given) != LatestBackup.Name || (bucket is null && File.Exists(given)))
            return given;
        var store = bucket
            ?? new BackupDirectory(new NativeFileSystem(), Path.GetDirectoryName(Path.GetFullPath(given))!);
        try
        {
            var name = store.Contains(LatestBackup.Name)
                ? LatestBackup.Name
                : LatestBackup.Choose(List(store), Guid.Empty, new(LatestBackup.Name) { Database = database }).Name;
            return given[..^LatestBackup.Name.Length] + name + BackupDirectory.Extension;
        }
        catch (Exception exception) when (Failure.Of(exception) is { } refusal)
        {
            throw refusal.Code switch
            {
                ErrorCode.BackupNotFound => new VerbException(
                    $"There is no readable backup{(database is null ? "" : " of that database")} for {given}.",
                    ExitCode.No
                ),
                ErrorCode.BackupDamaged => new VerbException($"{refusal.Detail}.", ExitCode.No),
                _ => new VerbException($"{refusal.Detail}.", ExitCode.Failed),
            };
        }
    }

    private static BackupListing List(IBackupStore store)
    {
        var (entries, damaged) = (new ConcurrentQueue<BackupEntry>(), new ConcurrentQueue<string>());
        var archived = new ConcurrentQueue<StoredBackup>();
        Parallel
            .ForEachAsync(store.List(), new ParallelOptions { MaxDegreeOfParallelism = MaxAtOnce }, Read)
            .GetAwaiter()
            .GetResult();
        return new(entries)
        {
            DamagedNames = [.. damaged.Order(StringComparer.Ordinal)],
            Archived = ArchivedBackup.Of(archived),
        };

        ValueTask Read(StoredBackup file, CancellationToken _)
        {
            try
            {
                if (store.Find(file.Name) is { } found)
                    entries.Enqueue(BackupEntry.Of(found));
            }
            catch (BackupArchivedException)
            {
                archived.Enqueue(file);
            }
            catch (InvalidDataException)
            {
                damaged.Enqueue(file.Name);
            }

            return ValueTask.CompletedTask;
        }
    }
}
