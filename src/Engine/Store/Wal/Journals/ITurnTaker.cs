namespace GrainDb.Engine.Wal.Journals;

/// <summary>
/// A replica's next batch, in the steps of <see cref="WriteTurns"/>. It ends with one call of <see cref="Finish"/> or
/// <see cref="WriteAlone"/>. A step may throw only because memory ran out, and then holds no lock.
/// </summary>
internal interface ITurnTaker
{
    /// <summary>A leader closes its batch, and sends it. The turn holds no lock yet. Must not block.</summary>
    void Begin() { }

    /// <summary>Takes the replica's locks, and adds the batch to the frame. Must not block.</summary>
    /// <returns>False if the replica is busy, or the batch is large or rare. No lock is held then.</returns>
    bool TryStage(JournalFrame frame);

    /// <summary>
    /// Follows the flush of a staged batch, on the same thread. Releases the locks, and answers nobody.
    /// </summary>
    /// <returns>Whether the batch is in the log.</returns>
    bool Settle(JournalFrame frame);

    /// <summary>Answers those who wait for the batch. The next turn may already run.</summary>
    void Finish();

    /// <summary>Writes the batch to the log's own file, and answers. Blocks.</summary>
    void WriteAlone();
}
