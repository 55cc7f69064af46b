using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Backend;

namespace GrainDb.Client.Core.Leasing;

/// <summary>
/// Follows one key through the change feed, for as long as it takes. It leaves values as bytes, because the feed also
/// has the longer keys that begin with this one, whose values can have any type.
/// </summary>
internal sealed class KeyFollower(IBackend backend, string keyspace, Key key)
{
    private readonly ReadView _view = new(keyspace, KeepsBytes: true, ReadLevel.Linearizable, Session: null);

    /// <summary>
    /// Returns the key as it is, and then after each change; null while it does not exist. Once it has read the key, it
    /// outlasts outages of the database.
    /// </summary>
    public async IAsyncEnumerable<StoredRow?> FollowAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var state = await ReadAsync(cancellationToken);
        yield return state.Row;
        var failure = FailureKind.Temporary;
        for (var failures = 0; ; failures++)
        {
            var states =
                failure == FailureKind.CursorCompacted
                    ? ReadAndWatchAsync(state.Row?.Version, cancellationToken)
                    : WatchAsync(state.Snapshot, cancellationToken);
            await using (var next = states.GetAsyncEnumerator(cancellationToken))
            {
                while (true)
                {
                    try
                    {
                        if (!await next.MoveNextAsync())
                            break;
                    }
                    catch (Exception exception)
                        when (Classify(exception) is FailureKind.Temporary or FailureKind.CursorCompacted)
                    {
                        failure = Classify(exception);
                        break;
                    }

                    (state, failure, failures) = (next.Current, FailureKind.Temporary, 0);
                    yield return state.Row;
                }
            }

            await Task.Delay(Backoff.After(failures), backend.Time, cancellationToken);
        }
    }

    /// <summary>Returns as soon as the key does not exist.</summary>
    public async Task WaitUntilAbsentAsync(CancellationToken cancellationToken) =>
        await FollowAsync(cancellationToken).FirstAsync(row => row is null, cancellationToken);

    private FailureKind Classify(Exception exception) => backend.Leases.Classify(exception);

    private async Task<KeyRead> ReadAsync(CancellationToken cancellationToken)
    {
        var read = await backend.Keys.GetAsync(_view, key, asOf: null, cancellationToken);
        return read.Snapshot == 0
            ? throw new InvalidOperationException($"{keyspace} is an eventual keyspace, which has no locks.")
            : read;
    }

    /// <summary>Returns the changes of the key after a timestamp, until it throws.</summary>
    private async IAsyncEnumerable<KeyRead> WatchAsync(
        long after,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await foreach (
            var (change, _) in backend.Keys.WatchAsync(_view, key, Versions.ToText(after), cancellationToken)
        )
        {
            if (change is null || change.Key != key)
                continue;
            var row = new StoredRow(key, change.Value, change.Version, change.ExpiresAt, change.LeaseDigest);
            yield return new(change.IsDeleted ? null : row, Versions.ToNumber(change.Version));
        }
    }

    private async IAsyncEnumerable<KeyRead> ReadAndWatchAsync(
        string? knownVersion,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var present = await ReadAsync(cancellationToken);
        if (present.Row?.Version != knownVersion)
            yield return present;
        await foreach (var state in WatchAsync(present.Snapshot, cancellationToken))
            yield return state;
    }
}
