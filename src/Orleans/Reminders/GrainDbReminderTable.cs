using GrainDb.Client;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.Logging;

namespace GrainDb.Providers.Reminders;

/// <summary>Orleans' reminders, one row for each.</summary>
/// <param name="table">The keyspace.</param>
/// <param name="old">Opens the table whose reminders are copied first; null for none.</param>
/// <param name="logger">The log.</param>
/// <param name="stopping">The host stops.</param>
internal sealed partial class GrainDbReminderTable(
    RowTable table,
    Func<IReminderTable>? old,
    ILogger<GrainDbReminderTable> logger,
    CancellationToken stopping
) : IReminderTable, ICancellableReminders
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly ReminderRows _rows = new(table);
    private readonly Preparation _migration = new(() =>
        old is null ? Task.CompletedTask : ReminderMigration.RunAsync(table, old, stopping)
    );
    private int _isWaiting;

    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        await table.StartAsync(cancellationToken);
        if (!table.IsOnOwnNode)
            await _migration.WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Waits as long as the database is away. Orleans would read again only after 30 s to 5 minutes, and the reminders
    /// of a dead silo would not fire until then. The host's stop ends only this wait.
    /// </summary>
    public async Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var rows =
                    begin < end
                        ? await ListAsync(_rows.After(begin), _rows.After(end), cancellationToken)
                        :
                        [
                            .. await ListAsync(table.Root, _rows.After(end), cancellationToken),
                            .. await ListAsync(_rows.After(begin), _rows.End, cancellationToken),
                        ];
                Volatile.Write(ref _isWaiting, 0);
                return new(rows.Select(ReminderRows.Decode));
            }
            catch (GrainDbStorageException exception)
                when (exception.IsTemporary || exception.Outcome == Outcome.Unknown)
            {
                if (Interlocked.Exchange(ref _isWaiting, 1) == 0)
                    LogWaiting(exception.Message);
                using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, stopping);
                await Task.Delay(RetryPause, either.Token);
            }
        }
    }

    public async Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken)
    {
        await _migration.WaitAsync(cancellationToken);
        return new((await table.ListAsync(_rows.PrefixOf(grainId), cancellationToken)).Select(ReminderRows.Decode));
    }

    public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken)
    {
        await _migration.WaitAsync(cancellationToken);
        return await table.GetAsync(_rows.KeyOf(grainId, reminderName), cancellationToken) is { } row
            ? ReminderRows.Decode(row)
            : null;
    }

    public async Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken)
    {
        await _migration.WaitAsync(cancellationToken);
        return await table.CommitAsync([_rows.Put(entry)], cancellationToken);
    }

    public async Task<bool> RemoveRow(
        GrainId grainId,
        string reminderName,
        string eTag,
        CancellationToken cancellationToken
    )
    {
        await _migration.WaitAsync(cancellationToken);
        return eTag is not (null or RowVersion.Absent)
            && await table.CommitAsync([table.Delete(_rows.KeyOf(grainId, reminderName), eTag)], cancellationToken)
                is not null;
    }

    public async Task TestOnlyClearTable(CancellationToken cancellationToken) =>
        await table.DeleteAsync(
            (await ListAsync(table.Root, _rows.End, cancellationToken)).Select(row => row.Key),
            cancellationToken
        );

    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        ReadRow(grainId, reminderName, CancellationToken.None);

    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    public Task TestOnlyClearTable() => TestOnlyClearTable(CancellationToken.None);

    private async Task<List<Row>> ListAsync(string start, string end, CancellationToken cancellationToken)
    {
        await _migration.WaitAsync(cancellationToken);
        return start == end ? [] : await table.ListAsync(start, end, cancellationToken);
    }

    [LoggerMessage(9700, LogLevel.Warning, "Reminders wait for the database: {Reason}")]
    private partial void LogWaiting(string reason);
}
