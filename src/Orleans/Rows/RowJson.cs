using System.Text.Json;
using GrainDb.Client;
using GrainDb.Shared;

namespace GrainDb.Providers.Rows;

/// <summary>The values of reminders and of the membership table.</summary>
internal static class RowJson
{
    public const string MediaType = "application/json";

    public static Blob Write<T>(T value) =>
        new(JsonSerializer.SerializeToUtf8Bytes(value, JsonSerializerOptions.Web), MediaType);

    public static T Read<T>(this Row row)
    {
        try
        {
            return JsonSerializer.Deserialize<T>(JsonEncoding.ToUtf8(row.Value.Bytes.Span), JsonSerializerOptions.Web)
                ?? throw new JsonException("It is null.");
        }
        catch (JsonException exception)
        {
            throw new OrleansException(
                $"No provider of GrainDb has written the row '{row.Key}': {exception.Message}",
                exception
            );
        }
    }

    /// <summary>Orleans' times are UTC, but not always marked so.</summary>
    public static DateTime Utc(DateTime time) =>
        time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : DateTime.SpecifyKind(time, DateTimeKind.Utc);
}
