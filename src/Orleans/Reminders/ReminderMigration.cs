using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Reminders;

/// <summary>
/// Copies the reminders of another table, and then writes a marker. No silo with this option uses the new table before
/// the marker exists, so several can copy at once, and a crash only needs a repetition.
/// </summary>
internal static class ReminderMigration
{
    public static async Task RunAsync(RowTable table, Func<IReminderTable> open, CancellationToken cancellationToken)
    {
        var rows = new ReminderRows(table);
        if (await table.GetAsync(rows.MigratedKey, cancellationToken) is not null)
            return;

        var reminders = await ReadAllAsync(open(), cancellationToken);
        // These are newer: the application has run on GrainDb before it turned the migration on.
        var present = (await table.ListAsync(table.Root, rows.End, cancellationToken))
            .Select(row => row.Key)
            .ToHashSet(StringComparer.Ordinal);
        // Without this condition, a slow silo could bring back a reminder that a grain has removed since.
        var unfinished = table.Delete(rows.MigratedKey, RowVersion.Absent);
        foreach (
            var some in reminders.Select(rows.Put).Where(put => !present.Contains(put.Key)).Chunk(RowTable.BatchRows)
        )
        {
            if (await table.CommitAsync([unfinished, .. some], cancellationToken) is null)
                return;
        }

        await table.CommitAsync(
            [table.Put(rows.MigratedKey, RowJson.Write(reminders.Count), RowVersion.Absent)],
            cancellationToken
        );
    }

    private static async Task<IList<ReminderEntry>> ReadAllAsync(
        IReminderTable old,
        CancellationToken cancellationToken
    )
    {
        await old.StartAsync(cancellationToken);
        try
        {
            return (await old.ReadRows(0, 0).WaitAsync(cancellationToken)).Reminders;
        }
        finally
        {
            await old.StopAsync(cancellationToken);
        }
    }
}
