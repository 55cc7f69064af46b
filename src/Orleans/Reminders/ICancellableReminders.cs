namespace GrainDb.Providers.Reminders;

/// <summary>
/// The methods that <c>IReminderTable</c> has in Orleans 10.4, and not in the Orleans that this package is built on.
/// The runtime takes a class's method for that of an interface if it is virtual, and this interface makes it so.
/// </summary>
internal interface ICancellableReminders
{
    Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken);

    Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken);

    Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken);

    Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken);

    Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag, CancellationToken cancellationToken);

    Task TestOnlyClearTable(CancellationToken cancellationToken);
}
