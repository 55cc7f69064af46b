using GrainDb.Client.Core.Unique;

namespace GrainDb.Client.Core.Bulk;

/// <summary>
/// Stores each batch in one ordinary transaction, for the puts that a frame cannot express: under unique rules, with a
/// lease, or with <see cref="Ttl.Keep"/>.
/// </summary>
internal sealed class TransactionBatches<T>(Keyspace<T> keyspace, CancellationToken cancellationToken) : IBatchStore
{
    /// <summary>Under a unique rule, a batch may take a value that the one before gives up.</summary>
    public bool IsInTurn => keyspace.Rules.Length > 0;

    public bool MayHaveStored => false;

    /// <summary>Unique rules add their checks to a batch, which must be smaller then.</summary>
    public void Limit(RowBatch batch) =>
        batch.RowLimit = IsInTurn ? UniquePlan.KeysPerRequest(keyspace.Rules.Length) : RowBatch.RowsOfTransaction;

    public Task StoreAsync(RowBatch batch, bool isLast)
    {
        var request = new TransactionRequest();
        foreach (var place in batch.Sorted.Order())
        {
            // An exception may keep a value for longer than the batch does.
            var value = batch.ValueAt(place);
            request.PutBytes(
                keyspace,
                batch.KeyAt(place),
                value with
                {
                    Bytes = value.Bytes.ToArray(),
                },
                batch.TtlAt(place)
            );
        }

        return request.SendAsync(keyspace.Backend, cancellationToken);
    }
}
