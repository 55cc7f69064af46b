using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Reminders;

/// <summary>
/// Where and how a reminder is stored. Keys are in the order of their grains' hashes, by which silos share them.
/// </summary>
internal sealed class ReminderRows(RowTable table)
{
    /// <summary>Says that the reminders of another service were copied. It lies after all hashes.</summary>
    public string MigratedKey => $"{table.Root}migrated";

    public string End => After(uint.MaxValue);

    public static ReminderEntry Decode(Row row)
    {
        var stored = row.Read<Stored>();
        return new()
        {
            GrainId = new(
                new GrainType(RowKey.Unescape(stored.GrainType)),
                new IdSpan(RowKey.Unescape(stored.GrainKey))
            ),
            ReminderName = stored.Name,
            StartAt = stored.StartAt,
            Period = stored.Period,
            ETag = row.Version,
        };
    }

    /// <summary>The first key after those of a hash.</summary>
    public string After(uint hash) => RowKey.EndOf($"{table.Root}{hash:x8}/");

    public string PrefixOf(GrainId grain) => $"{table.Root}{grain.GetUniformHashCode():x8}/{RowKey.Of(grain)}/";

    public string KeyOf(GrainId grain, string name) => PrefixOf(grain) + RowKey.Part(name);

    public RowWrite Put(ReminderEntry entry) =>
        table.Put(
            KeyOf(entry.GrainId, entry.ReminderName),
            RowJson.Write(
                new Stored(
                    RowKey.Escape(entry.GrainId.Type.AsSpan()),
                    RowKey.Escape(entry.GrainId.Key.AsSpan()),
                    entry.ReminderName,
                    RowJson.Utc(entry.StartAt),
                    entry.Period
                )
            )
        );

    private sealed record Stored(string GrainType, string GrainKey, string Name, DateTime StartAt, TimeSpan Period);
}
