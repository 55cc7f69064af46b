using GrainDb.Client.Core.Backend;

namespace GrainDb.Client;

/// <summary>What became of a <see cref="TransactionRequest"/>.</summary>
public sealed class TransactionResult
{
    private readonly TransactionRequest _request;
    private readonly TransactionReply _reply;

    internal TransactionResult(TransactionRequest request, TransactionReply reply)
    {
        _request = request;
        _reply = reply;
        FailedChecks = [.. reply.FailedChecks.Where(request.HasCheck)];
    }

    /// <summary>Whether all checks held and all writes took effect. Else nothing was written.</summary>
    public bool IsCommitted => _reply.Version is not null;

    /// <summary>The version of every key that was written; null if nothing was committed.</summary>
    public string? Version => _reply.Version;

    /// <summary>The checks that did not hold, by their order in the request, from 0.</summary>
    public IReadOnlyList<int> FailedChecks { get; }

    /// <summary>Returns what <see cref="TransactionRequest.Read"/> found, also if a check failed.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <returns>The entry; null if the key did not exist.</returns>
    /// <exception cref="ArgumentException">The request did not read the key.</exception>
    public Entry<T>? Get<T>(Keyspace<T> keyspace, Key key)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        if (!_request.Reads.TryGetValue(new(keyspace.Name, key), out var place))
            throw new ArgumentException($"The request did not read the key '{key}' of {keyspace.Name}.", nameof(key));
        var row = _reply.Reads[place];

        // If all reads were typed, the backend has only lent its memory.
        if (row is { } lent && keyspace.Format.KeepsBytes && !_request.KeepsBytes)
            row = lent with { Value = lent.Value with { Bytes = lent.Value.Bytes.ToArray() } };
        return keyspace.Format.ToEntry(row);
    }

    /// <summary>Returns whether a key existed that <see cref="TransactionRequest.Delete"/> deleted.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <exception cref="InvalidOperationException">
    /// The response does not say: the transaction is not committed, or did not delete the key.
    /// </exception>
    public bool Existed<T>(Keyspace<T> keyspace, Key key)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return
            IsCommitted
            && _request.Writes.TryGetValue(new(keyspace.Name, key), out var place)
            && _reply.Writes[place].Existed is { } existed
            ? existed
            : throw new InvalidOperationException(
                $"The response does not say whether a delete found the key '{key}' of {keyspace.Name}."
            );
    }

    /// <summary>Returns the number that a key has after <see cref="TransactionRequest.Increment"/>.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <exception cref="ArgumentException">The request did not increment the key.</exception>
    /// <exception cref="InvalidOperationException">The transaction is not committed.</exception>
    public long GetNumber<T>(Keyspace<T> keyspace, Key key)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        if (!IsCommitted)
            throw new InvalidOperationException($"The transaction is not committed; {nameof(FailedChecks)} says why.");
        return
            _request.Writes.TryGetValue(new(keyspace.Name, key), out var place) && _reply.Writes[place].Sum is { } sum
            ? sum
            : throw new ArgumentException(
                $"The request did not increment the key '{key}' of {keyspace.Name}.",
                nameof(key)
            );
    }
}
