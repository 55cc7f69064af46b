namespace GrainDb.Engine.Sagas;

/// <summary>The part of the list by start time in which a saga has its row. The names are stored.</summary>
internal enum SagaGroup
{
    /// <summary>The saga has a call to make or under way, so it needs an activation now.</summary>
    Active,

    /// <summary>The saga waits for a signal or a time.</summary>
    Waiting,

    /// <summary>The saga does nothing for another reason, such as a pause, or between two attempts to undo.</summary>
    Idle,

    /// <summary>The saga is stuck in either direction.</summary>
    Stuck,

    Completed,

    Compensated,

    ClosedManually,
}

/// <summary>
/// The rows that lead to a saga without a scan of all others: one in the list of its <see cref="SagaGroup"/>, and one
/// by its due time if it sleeps until then. They follow from the saga's entry alone, and change in the same write.
/// <para>
/// Invariant: in a bucket that is marked as indexed, these rows are exactly <see cref="RowsOf"/> of its entries. Nodes
/// of 0.7.0 change entries without them, so a bucket gets its mark only after the upgrade, from a pass over all
/// entries.
/// </para>
/// </summary>
/// <remarks>
/// A node writes these rows also beside nodes of 0.7.0, which never read them. If it waited until all nodes know them,
/// it might learn that later than the node that makes the pass, and a saga that it put to sleep in between would never
/// wake.
/// </remarks>
internal static class SagaIndex
{
    /// <summary>The value of a row whose key says everything.</summary>
    private static readonly byte[] NoValue = "{}"u8.ToArray();

    public static SagaGroup GroupOf(SagaIndexRow entry) =>
        entry.Status switch
        {
            SagaStatus.Completed => SagaGroup.Completed,
            SagaStatus.Compensated => SagaGroup.Compensated,
            SagaStatus.ClosedManually => SagaGroup.ClosedManually,
            SagaStatus.StuckForward or SagaStatus.StuckBackward => SagaGroup.Stuck,

            // A restore clears the due time in the entry of a paused saga, so its group must not depend on that time.
            _ when !entry.IsPaused && entry.Due <= entry.UpdatedAt => SagaGroup.Active,
            SagaStatus.Waiting => SagaGroup.Waiting,
            _ => SagaGroup.Idle,
        };

    /// <summary>Returns the groups in which <see cref="GroupOf"/> can put a saga of this status.</summary>
    public static SagaGroup[] GroupsWith(SagaStatus status) =>
        status switch
        {
            SagaStatus.Completed => [SagaGroup.Completed],
            SagaStatus.Compensated => [SagaGroup.Compensated],
            SagaStatus.ClosedManually => [SagaGroup.ClosedManually],
            SagaStatus.StuckForward or SagaStatus.StuckBackward => [SagaGroup.Stuck],
            SagaStatus.Waiting => [SagaGroup.Active, SagaGroup.Waiting],
            _ => [SagaGroup.Active, SagaGroup.Idle],
        };

    public static bool HasEnded(SagaGroup group) =>
        group is SagaGroup.Completed or SagaGroup.Compensated or SagaGroup.ClosedManually;

    /// <summary>
    /// Returns the rows that belong to an entry. A row of a list holds a copy of the entry. That of an active saga does
    /// not, so that a saga which runs straight through need not write it again with each step.
    /// </summary>
    /// <param name="entry">The saga's entry.</param>
    /// <param name="encoded">The entry as it is stored. The keys do not depend on it.</param>
    public static IEnumerable<(byte[] Key, ReadOnlyMemory<byte> Value)> RowsOf(
        SagaIndexRow entry,
        ReadOnlyMemory<byte> encoded
    )
    {
        var group = GroupOf(entry);
        yield return (SagaKeys.Listed(group, entry.StartedAt, entry.Id), group == SagaGroup.Active ? NoValue : encoded);
        if (group != SagaGroup.Active && entry.Due is { } due)
            yield return (SagaKeys.Due(due, entry.Id), NoValue);
    }

    /// <summary>Returns the keys of <see cref="RowsOf"/>.</summary>
    public static IEnumerable<byte[]> KeysOf(SagaIndexRow entry) => RowsOf(entry, default).Select(row => row.Key);

    /// <summary>Returns all that a batch changes beside the log. A row without a value is deleted.</summary>
    /// <param name="before">The saga's entry before the batch; null if the batch starts the saga.</param>
    /// <param name="after">Its entry after the batch.</param>
    public static List<(byte[] Key, ReadOnlyMemory<byte> Value)> Changes(SagaIndexRow? before, SagaIndexRow after)
    {
        var encoded = after.Encode();
        List<(byte[] Key, ReadOnlyMemory<byte> Value)> changes = [(SagaKeys.Index(after.Id, after.HasEnded), encoded)];
        if (before is not null && GroupOf(before) == SagaGroup.Active && GroupOf(after) == SagaGroup.Active)
            return changes;

        changes.AddRange(RowsOf(after, encoded));
        if (after.HasEnded)
        {
            var over = new SagaOver(after.Id, after.Definition, after.Version);
            changes.Add((SagaKeys.Over(after.Id, after.UpdatedAt), over.Encode()));
        }

        if (before is null)
            return changes;
        foreach (var key in KeysOf(before).Append(SagaKeys.Index(before.Id, hasEnded: false)))
        {
            if (!changes.Exists(change => change.Key.AsSpan().SequenceEqual(key)))
                changes.Add((key, default));
        }

        return changes;
    }
}
