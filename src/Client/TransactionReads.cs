using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Members;
using GrainDb.Client.Core.Transactions;

namespace GrainDb.Client;

/// <summary>
/// What one attempt of a delegate has read, so that its put of such a key is an update: it keeps the members that the
/// type lacks, and does not drop an expiry or a lease unasked. Only keys with one of these are remembered, so a long
/// scan of others takes no memory. Thread-safe; <see cref="TransactionCalls"/> orders the calls of each key.
/// </summary>
/// <param name="isReadOnly">It then remembers nothing: no put follows, and a report may scan everything.</param>
internal sealed class TransactionReads(bool isReadOnly)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<QualifiedKey, ReadKey> _keys = [];

    public void Note<T>(Keyspace<T> keyspace, StoredRow? found)
    {
        if (isReadOnly || found is not { } row)
            return;
        var lifetime = KeyLifetime.Of(row);
        var hasUnknown = keyspace.Format.Contract is { } contract && UnknownMembers.MayBeIn(row.Value.Bytes, contract);
        if (!hasUnknown && lifetime == default)
            return;

        // The backend may have lent its memory.
        Blob? value = hasUnknown ? row.Value with { Bytes = row.Value.Bytes.ToArray() } : default(Blob?);
        var name = new QualifiedKey(keyspace.Name, row.Key.Copy());
        lock (_gate)
        {
            var known = _keys.GetValueOrDefault(name) ?? new(lifetime, Value: null, ReadAs: []);
            _keys[name] = hasUnknown
                ? known with
                {
                    Value = value,
                    ReadAs = [.. known.ReadAs.Union([typeof(T)])],
                }
                : known;
        }
    }

    /// <summary>Returns the write as it must be sent. A later put of the key builds on it.</summary>
    /// <exception cref="InvalidOperationException">It would drop an expiry or a lease.</exception>
    /// <exception cref="NotSupportedException">It cannot tell where an unknown member belongs.</exception>
    public KeyChange Complete<T>(Keyspace<T> keyspace, KeyChange write, TimeSpan? ttl)
    {
        ReadKey? read;
        lock (_gate)
            _keys.Remove(write.Key, out read);
        if (read is null || write.Value is not { } value)
            return write;

        read.Lifetime.RequireChoice(write.Key.Key, ttl, lease: null);
        var next = new ReadKey(read.Lifetime.After(ttl), Value: null, ReadAs: []);
        if (read.Value is { } stored && read.ReadAs.Contains(typeof(T)))
        {
            write = write with { Value = keyspace.Format.KeepUnknown(write.Key.Key, value, stored) };
            next = next with { Value = write.Value, ReadAs = read.ReadAs };
        }

        lock (_gate)
            _keys[write.Key] = next;
        return write;
    }

    /// <param name="Lifetime">What ends the key.</param>
    /// <param name="Value">Null unless it has unknown members.</param>
    /// <param name="ReadAs">The types that have read it, and lack some of its members.</param>
    private sealed record ReadKey(KeyLifetime Lifetime, Blob? Value, Type[] ReadAs);
}
