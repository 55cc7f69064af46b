using System.Collections.Concurrent;
using GrainDb.Engine.Time;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Reads the manifests of this node's store, and remembers each while its file stays the same. One reading runs at a
/// time, on threads of its own, so a store that hangs takes none from requests. A reading outlasts a caller that gives
/// up, and the next caller profits from it.
/// </summary>
internal sealed class StoredBackups(NodeStore nodeStore, IScheduler threads, TimeProvider time)
{
    /// <summary>A week has two thousand backups, and each manifest takes a round trip or two.</summary>
    private const int MaxAtOnce = 16;

    /// <summary>A store that fails for so many files fails as a whole. Each of them may cost a time limit.</summary>
    private const int MaxUnread = 16;

    private readonly FairSemaphore _oneAtATime = new(1, time);
    private readonly ConcurrentDictionary<StoredBackup, BackupEntry> _known = new();

    public IBackupStore Store => nodeStore.Get();

    public Task<BackupListing> ListAsync(CancellationToken cancellationToken) =>
        ReadAloneAsync(ListAsync, cancellationToken);

    /// <summary>
    /// Returns a backup and all that it continues, the newest first; null if there is no such backup.
    /// </summary>
    /// <exception cref="InvalidDataException">The chain is not whole.</exception>
    public Task<IReadOnlyList<BackupFile>?> FindChainAsync(string name, CancellationToken cancellationToken) =>
        ReadAloneAsync(store => FindChainAsync(store, name), cancellationToken);

    public Task<T> ReadAsync<T>(Func<IBackupStore, T> read, CancellationToken cancellationToken) =>
        ReadAloneAsync(store => threads.RunLongAsync(() => read(store)), cancellationToken);

    /// <summary>
    /// Reads a manifest anew. Neither damage nor archiving need change a fingerprint, so the listing learns of them
    /// here.
    /// </summary>
    public BackupFile? Find(IBackupStore store, string name)
    {
        try
        {
            return store.Find(name);
        }
        catch (Exception exception) when (exception is InvalidDataException or BackupArchivedException)
        {
            foreach (var file in _known.Keys.Where(file => file.Name == name))
                _known.TryRemove(file, out _);
            throw;
        }
    }

    private async Task<T> ReadAloneAsync<T>(Func<IBackupStore, Task<T>> read, CancellationToken cancellationToken)
    {
        var store = Store;
        await _oneAtATime.EnterAsync(cancellationToken);
        var reading = InSlotAsync();
        reading.Abandon();
        return await reading.WaitAsync(cancellationToken);

        async Task<T> InSlotAsync()
        {
            try
            {
                return await read(store);
            }
            finally
            {
                _oneAtATime.Leave();
            }
        }
    }

    private Task ForEachAsync<T>(IEnumerable<T> items, Action<T> read)
    {
        var left = new ConcurrentQueue<T>(items);
        var readers = Enumerable.Range(0, Math.Min(left.Count, MaxAtOnce)).Select(_ => threads.RunLongAsync(ReadSome));
        return Task.WhenAll(readers);

        void ReadSome()
        {
            while (left.TryDequeue(out var item))
                read(item);
        }
    }

    /// <summary>The listing only tells which files to open together. Their own links decide.</summary>
    private async Task<IReadOnlyList<BackupFile>?> FindChainAsync(IBackupStore store, string name)
    {
        if (await threads.RunLongAsync(() => Find(store, name)) is not { } newest)
            return null;
        if (newest.Manifest.Since is not { } since)
            return [newest];
        var listing = await ListAsync(store);
        var opened = new ConcurrentDictionary<string, BackupFile?>(StringComparer.Ordinal);
        var earlier = listing.Entries.Where(entry => entry.Link == since).SelectMany(listing.ChainOf);
        await ForEachAsync(earlier, entry => opened[entry.Name] = Find(store, entry.Name));
        return await threads.RunLongAsync(() =>
            BackupChain.Of(newest, link => opened.GetValueOrDefault(link) ?? store.Find(link))
        );
    }

    /// <summary>Forgets the manifests of all other files.</summary>
    private async Task<IReadOnlyList<StoredBackup>> ListNamesAsync(IBackupStore store)
    {
        var stored = await threads.RunLongAsync(store.List);
        foreach (var gone in _known.Keys.Except(stored))
            _known.TryRemove(gone, out _);
        return stored;
    }

    private async Task<BackupListing> ListAsync(IBackupStore store)
    {
        var stored = await ListNamesAsync(store);
        var notFound = new ConcurrentQueue<string>();
        var archived = new ConcurrentQueue<StoredBackup>();
        var (damaged, unread) = (new ConcurrentQueue<(string Name, string Why)>(), new ConcurrentQueue<string>());
        await ForEachAsync(stored.Where(file => !_known.ContainsKey(file)), file =>
        {
            try
            {
                if (store.Find(file.Name) is { } found)
                    _known[file] = BackupEntry.Of(found) with
                    {
                        HistoryFrom = RestorePlan.EarliestMoment(found.Manifest),
                    };
                else
                    notFound.Enqueue(file.Name);
            }
            catch (InvalidDataException exception)
            {
                damaged.Enqueue((file.Name, exception.Message));
            }
            catch (BackupArchivedException)
            {
                archived.Enqueue(file);
            }
            catch (BackupStoreException exception) when (unread.Count < MaxUnread)
            {
                // One lost object must not stop all backups and restores. This call fails if the store is away.
                if (store.Contains(file.Name))
                    unread.Enqueue(exception.Message);
            }
            catch (Exception exception)
                when (exception is (IOException and not BackupStoreException) or UnauthorizedAccessException)
            {
                unread.Enqueue(exception.Message);
            }
        });

        // Only a listing proves that a backup was deleted. If its mount was away, it may still continue a chain.
        var listedAgain = notFound.IsEmpty ? [] : await ListNamesAsync(store);
        foreach (var name in listedAgain.Select(file => file.Name).Where(notFound.Contains))
            unread.Enqueue($"{name}{BackupDirectory.Extension} is listed, but was not found");
        return new(_known.Values)
        {
            Damaged = [.. damaged.Select(file => file.Why).Order(StringComparer.Ordinal)],
            DamagedNames = [.. damaged.Select(file => file.Name).Order(StringComparer.Ordinal)],
            Archived = ArchivedBackup.Of(archived),
            Unread = [.. unread.Order(StringComparer.Ordinal)],
        };
    }
}
