using Npgsql;

namespace GrainDb.Providers.Tests;

/// <summary>
/// Orleans' ADO.NET packages lack their SQL. These tables take new states and reminders, and refuse any other change.
/// With <c>ORLEANS_SQL</c>, the folder <c>src/AdoNet</c> of Orleans' source, a test uses the real ones.
/// </summary>
internal static class AdoNetTables
{
    private const string State = "concat_ws('/', @ServiceId, @GrainTypeString, @GrainIdExtensionString)";
    private const string Reminders = "SELECT *, 1 AS Version FROM reminders WHERE";

    private const string Own = $"""
        CREATE TABLE states (id text PRIMARY KEY, PayloadBinary bytea);
        CREATE TABLE reminders (GrainId text, ReminderName text, StartTime timestamptz, Period bigint, hash integer);
        CREATE TABLE OrleansQuery (QueryKey, QueryText) AS VALUES
            ('WriteToStorageKey',
                $$INSERT INTO states VALUES ({State}, @PayloadBinary) RETURNING 1 AS NewGrainStateVersion$$),
            ('ReadFromStorageKey', $$SELECT PayloadBinary, 1 AS Version FROM states WHERE id = {State}$$),
            ('UpsertReminderRowKey', 'INSERT INTO reminders
                VALUES (@GrainId, @ReminderName, @StartTime, @Period, @GrainHash) RETURNING 1 AS Version'),
            ('ReadRangeRows1Key', '{Reminders} hash > @BeginHash AND hash <= @EndHash'),
            ('ReadRangeRows2Key', '{Reminders} hash > @BeginHash OR hash <= @EndHash'),
            ('ReadReminderRowKey', '{Reminders} GrainId = @GrainId AND ReminderName = @ReminderName'),
            ('ReadReminderRowsKey', '{Reminders} GrainId = @GrainId'),
            ('ClearStorageKey', 'refused'), ('DeleteStorageKey', 'refused'),
            ('DeleteReminderRowKey', 'refused'), ('DeleteReminderRowsKey', 'refused');
        """;

    public static async Task CreateAsync(string connection)
    {
        var scripts = Environment.GetEnvironmentVariable("ORLEANS_SQL") is { } folder
            ? new[] { "Main", "Persistence", "Reminders" }.Select(part =>
                File.ReadAllText(Directory.GetFiles(folder, $"PostgreSQL-{part}.sql", SearchOption.AllDirectories)[0])
            )
            : [Own];
        await using var database = NpgsqlDataSource.Create(connection);
        foreach (var script in scripts)
        {
            await using var command = database.CreateCommand(script);
            await command.ExecuteNonQueryAsync(Token);
        }
    }
}
