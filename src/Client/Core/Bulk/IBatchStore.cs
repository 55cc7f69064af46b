namespace GrainDb.Client.Core.Bulk;

/// <summary>Stores the batches of a <see cref="BulkWrite"/>.</summary>
internal interface IBatchStore
{
    /// <summary>Whether each batch must wait for the one before, because they depend on each other.</summary>
    bool IsInTurn { get; }

    /// <summary>Whether rows can be stored although no batch is, because a batch is not atomic.</summary>
    bool MayHaveStored { get; }

    /// <summary>Sets the limits of an empty batch.</summary>
    void Limit(RowBatch batch);

    /// <param name="batch">It does not change until the task has ended, and is used again afterwards.</param>
    /// <param name="isLast">Whether its last row is the last of all, which must wait for all others.</param>
    Task StoreAsync(RowBatch batch, bool isLast);
}
