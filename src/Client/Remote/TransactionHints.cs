namespace GrainDb.Client.Remote;

/// <summary>What a client has learnt from its last interactive transaction. Thread-safe.</summary>
internal sealed class TransactionHints
{
    private readonly Lock _lock = new();

    /// <summary>Its smallest key. The next transaction probably needs the same leader, so it begins there.</summary>
    public QualifiedKey? FirstKey
    {
        get
        {
            lock (_lock)
                return field;
        }
        private set
        {
            lock (_lock)
                field = value;
        }
    }

    public void Note(QualifiedKey[] keys)
    {
        if (keys.Length > 0)
            FirstKey = keys.Aggregate(static (least, key) => IsBefore(key, least) ? key : least);
    }

    private static bool IsBefore(QualifiedKey left, QualifiedKey right) =>
        left.Keyspace == right.Keyspace
            ? left.Key.Bytes.Span.SequenceCompareTo(right.Key.Bytes.Span) < 0
            : string.CompareOrdinal(left.Keyspace, right.Keyspace) < 0;
}
