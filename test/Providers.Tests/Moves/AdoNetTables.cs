using Npgsql;

namespace GrainDb.Providers.Tests.Moves;

/// <summary>
/// Orleans' ADO.NET packages lack their SQL. These tables keep keys in the same columns, and serve one writer.
/// With <c>ORLEANS_SQL</c>, the folder <c>src/AdoNet</c> of Orleans' source, a test uses the real ones.
/// </summary>
internal static class AdoNetTables
{
    private const string Key =
        "@ServiceId, @GrainTypeString, @GrainIdHash, @GrainIdN0, @GrainIdN1, @GrainIdExtensionString";
    private const string Columns =
        "ServiceId, GrainTypeString, GrainIdHash, GrainIdN0, GrainIdN1, GrainIdExtensionString";
    private const string State = $"({Columns}) IS NOT DISTINCT FROM ({Key})";
    private const string Reminders = "SELECT *, 1 AS Version FROM reminders WHERE";

    private const string Own = $"""
        CREATE TABLE OrleansStorage (
            ServiceId text, GrainTypeString text, GrainIdHash integer, GrainIdN0 bigint, GrainIdN1 bigint,
            GrainIdExtensionString text, PayloadBinary bytea, Version integer, UNIQUE NULLS NOT DISTINCT ({Columns}));
        CREATE TABLE reminders (
            GrainId text PRIMARY KEY, ReminderName text, StartTime timestamptz, Period bigint, hash integer);
        CREATE TABLE OrleansQuery (QueryKey, QueryText) AS VALUES
        ('WriteToStorageKey',
            'INSERT INTO OrleansStorage AS old VALUES ({Key}, @PayloadBinary, 1) ON CONFLICT ({Columns})
            DO UPDATE SET PayloadBinary = @PayloadBinary, Version = old.Version + 1
            RETURNING Version AS NewGrainStateVersion'),
        ('ReadFromStorageKey', 'SELECT PayloadBinary, Version FROM OrleansStorage WHERE {State}'),
        ('ClearStorageKey',
            'UPDATE OrleansStorage SET PayloadBinary = NULL, Version = Version + 1 WHERE {State}
            RETURNING Version AS NewGrainStateVersion'),
        ('UpsertReminderRowKey',
            'INSERT INTO reminders VALUES (@GrainId, @ReminderName, @StartTime, @Period, @GrainHash)
            ON CONFLICT (GrainId) DO UPDATE SET StartTime = @StartTime, Period = @Period RETURNING 1 AS Version'),
        ('ReadRangeRows1Key', '{Reminders} hash > @BeginHash AND hash <= @EndHash'),
            ('ReadRangeRows2Key', '{Reminders} hash > @BeginHash OR hash <= @EndHash'),
            ('ReadReminderRowKey', '{Reminders} GrainId = @GrainId AND ReminderName = @ReminderName'),
            ('ReadReminderRowsKey', '{Reminders} GrainId = @GrainId'),
            ('DeleteStorageKey', 'refused'),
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
