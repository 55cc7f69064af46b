using System.Runtime.CompilerServices;

namespace GrainDb.Client.Core.Leasing;

/// <summary>A key at one timestamp.</summary>
/// <param name="Entry">Null if it does not exist.</param>
/// <param name="Timestamp">The feed has its later states after this.</param>
internal readonly record struct KeyState<TEntry>(TEntry? Entry, string Timestamp)
    where TEntry : class;

/// <summary>Follows one key through the change feed, for as long as it takes.</summary>
/// <typeparam name="TEntry">The key with its value and version.</typeparam>
internal abstract class KeyFollower<TEntry>(ILeaseCalls calls)
    where TEntry : class
{
    /// <summary>
    /// Returns the key as it is, and then after each change; null while it does not exist. Once it has read the key, it
    /// outlasts outages of the database.
    /// </summary>
    public async IAsyncEnumerable<TEntry?> FollowAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var state = await ReadAsync(cancellationToken);
        yield return state.Entry;
        var failure = FailureKind.Temporary;
        for (var failures = 0; ; failures++)
        {
            var states =
                failure == FailureKind.CursorCompacted
                    ? ReadAndWatchAsync(state.Entry, cancellationToken)
                    : WatchAsync(state.Timestamp, cancellationToken);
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
                        when (calls.Classify(exception) is FailureKind.Temporary or FailureKind.CursorCompacted)
                    {
                        failure = calls.Classify(exception);
                        break;
                    }

                    (state, failure, failures) = (next.Current, FailureKind.Temporary, 0);
                    yield return state.Entry;
                }
            }

            await Task.Delay(Backoff.After(failures), calls.Time, cancellationToken);
        }
    }

    /// <summary>Returns as soon as the key does not exist.</summary>
    public async Task WaitUntilAbsentAsync(CancellationToken cancellationToken) =>
        await FollowAsync(cancellationToken).FirstAsync(entry => entry is null, cancellationToken);

    /// <summary>Reads the key at the leader.</summary>
    protected abstract Task<KeyState<TEntry>> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Returns the changes of the key after a timestamp, until it throws.</summary>
    protected abstract IAsyncEnumerable<KeyState<TEntry>> WatchAsync(string from, CancellationToken cancellationToken);

    protected abstract bool HaveSameVersion(TEntry? left, TEntry? right);

    private async IAsyncEnumerable<KeyState<TEntry>> ReadAndWatchAsync(
        TEntry? known,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var present = await ReadAsync(cancellationToken);
        if (!HaveSameVersion(known, present.Entry))
            yield return present;
        await foreach (var state in WatchAsync(present.Timestamp, cancellationToken))
            yield return state;
    }
}
