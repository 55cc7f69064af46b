namespace GrainDb.Providers;

/// <summary>Settings of the reminder table. Its keyspace is <c>orleans-reminders</c> by default.</summary>
public sealed class GrainDbReminderOptions() : GrainDbProviderOptions("orleans-reminders")
{
    /// <summary>
    /// Copies all reminders of the reminder service that was registered before this one. That happens once for a
    /// <c>ServiceId</c>. Nobody may write to that service any more.
    /// </summary>
    public bool Migrate { get; set; }
}
