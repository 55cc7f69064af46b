using GrainDb.Api.Access;
using GrainDb.Api.Admin;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;

namespace GrainDb.Silo.Access;

/// <summary>
/// Creates an admin key, and writes its secret to a file that only the server's user can read. The steps are: (1) write
/// the secret to <c>FILE.new</c>, (2) store the key, (3) rename the file. So the file never holds a key that was not
/// stored, and the next start completes what a crash left after (2). A file that has the name already is kept under
/// another one, because it may be the only key of another database.
/// </summary>
internal sealed class AdminKeyFile(
    IApiKeyStore keys,
    IAuditLog audit,
    string node,
    Action<string> syncDirectory,
    TimeProvider time
)
{
    public const string DefaultName = "admin.key";

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Creates a key unless the database has a valid admin key. Of nodes that start together, one does.
    /// </summary>
    /// <returns>What to tell the operator.</returns>
    public async Task<string> EnsureFirstAsync(string path, CancellationToken cancellationToken)
    {
        var aside = SecretFile.AsideOf(path);
        if (await TryCreateAsync(path, stored => stored.Any(IsAdmin), cancellationToken))
            return $"the first admin key is in {path}"
                + (PathStatus.Exists(aside) ? $"; the earlier file is now {aside}" : "");
        var current = await RetryAsync(() => keys.RefreshAsync(cancellationToken), cancellationToken);
        return $"the oldest admin key is '{current.Where(IsAdmin).MinBy(key => key.CreatedAt)?.Name}'";
    }

    /// <summary>Creates one more key unless the file exists.</summary>
    /// <returns>What to tell the operator.</returns>
    public async Task<string> AddAsync(string path, CancellationToken cancellationToken) =>
        !PathStatus.Exists(path) && await TryCreateAsync(path, _ => false, cancellationToken)
            ? $"a new admin key is in {path}"
            : $"no new admin key was created, because {path} exists";

    /// <summary>Stores the key of <c>graindb init</c>, unless it was stored before and has been revoked.</summary>
    public async Task StoreAsync(ApiKey key, CancellationToken cancellationToken)
    {
        if (!await RetryAsync(() => keys.TryAddFirstAsync(key, cancellationToken), cancellationToken))
            return;
        await ApiKeysApi.RecordCreationAsync(audit, key.Name, key);
    }

    private bool IsAdmin(ApiKey key) => key.Role == Role.Admin && !key.HasExpired(time);

    private async Task<bool> TryCreateAsync(
        string path,
        Func<IReadOnlyList<ApiKey>, bool> unless,
        CancellationToken cancellationToken
    )
    {
        var pending = path + ".new";
        try
        {
            var stored = await RetryAsync(() => keys.RefreshAsync(cancellationToken), cancellationToken);
            var left = new NativeFileSystem().IsMissing(pending)
                ? null
                : (await File.ReadAllTextAsync(pending, cancellationToken)).Trim();
            var key = left is null
                ? null
                : stored.FirstOrDefault(each => IsAdmin(each) && ApiKeySecret.Matches(each, left));
            if (key is null && !unless(stored))
                key = await TryStoreAsync(pending, $"{Path.GetFileName(path)} of {node}", unless, cancellationToken);
            if (key is null)
            {
                FilesInUse.TryRepeat(() => File.Delete(pending));
                return false;
            }

            await ApiKeysApi.RecordCreationAsync(audit, path, key);
            if (PathStatus.IsFile(path))
                FilesInUse.Repeat(() => File.Move(path, SecretFile.AsideOf(path)));
            FilesInUse.Repeat(() => File.Move(pending, path));
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException(
                $"cannot write the admin key to {path}: {exception.Message.ReplaceLineEndings(" ")}",
                exception
            );
        }
    }

    private async Task<ApiKey?> TryStoreAsync(
        string pending,
        string name,
        Func<IReadOnlyList<ApiKey>, bool> unless,
        CancellationToken cancellationToken
    )
    {
        var (key, secret) = ApiKeySecret.Create(name, Role.Admin, time);
        SecretFile.Write(pending, secret);
        syncDirectory(Path.GetDirectoryName(pending)!); // or a power cut could keep the key and lose its only secret
        return await RetryAsync(() => keys.TryAddAsync(key, unless, cancellationToken), cancellationToken) ? key : null;
    }

    /// <summary>
    /// Waits for the catalog as long as the start of a node does: until the operator stops it. The node's log says
    /// what is missing.
    /// </summary>
    private async Task<T> RetryAsync<T>(Func<Task<T>> attempt, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await attempt();
            }
            catch (GrainDbException)
            {
                await Task.Delay(RetryPause, time, cancellationToken);
            }
        }
    }
}
