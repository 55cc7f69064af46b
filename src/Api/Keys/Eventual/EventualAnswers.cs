using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys.Eventual;

internal static class EventualAnswers
{
    /// <summary>
    /// Writes a single value like a strong keyspace, or all concurrent values with status 300. Returns a failure if
    /// there is none.
    /// </summary>
    public static async ValueTask<Failure?> WriteAsync(
        HttpContext context,
        EventualReadResult result,
        EventualContent content,
        ReadPrecondition? precondition,
        bool exact
    )
    {
        if (content.Values is [] or [_])
        {
            var single = content.Values is [var value]
                ? new ReadResult
                {
                    Found = true,
                    Version = value.Version,
                    ContentType = value.ContentType,
                    Value = value.Value,
                    ExpiresAt = value.ExpiresAt,
                }
                : new ReadResult();
            return await KeyAnswers.WriteAsync(context, single, precondition, Timestamp.Zero);
        }

        var response = context.Response;
        response.StatusCode = StatusCodes.Status300MultipleChoices;
        response.ContentType = "application/json";
        if (HttpMethods.IsHead(context.Request.Method))
            return null;
        await using var writer = new PacedJsonWriter(context);
        writer.Json.WriteStartObject();
        writer.Json.WriteStartArray("siblings"u8);
        foreach (var value in content.Values)
        {
            WriteSibling(writer.Json, value, exact);
            await writer.PaceAsync();
        }

        writer.Json.WriteEndArray();
        writer.Json.WriteString("context"u8, ContextText.Format(result.Context));
        writer.Json.WriteEndObject();
        await writer.FlushAsync();
        return null;
    }

    public static int StatusOf(EventualContent content) =>
        content.Values.Count > 1 ? StatusCodes.Status300MultipleChoices : StatusCodes.Status200OK;

    /// <summary>Writes the members of a read's result in a batch, after its status.</summary>
    public static void WriteMembers(
        Utf8JsonWriter writer,
        EventualContent content,
        ReadOnlyMemory<byte> context,
        bool exact
    )
    {
        if (content.Values is [var single])
        {
            writer.WriteString("version"u8, single.Version.ToString());
            JsonValues.WriteExpiry(writer, single.ExpiresAt);
            writer.WriteString("contentType"u8, MediaType.ToServe(single.ContentType));
            JsonValues.WriteValue(writer, single.ContentType, single.Value.Span, exact);
        }
        else
        {
            writer.WriteStartArray("siblings"u8);
            foreach (var value in content.Values)
                WriteSibling(writer, value, exact);
            writer.WriteEndArray();
        }

        writer.WriteString("context"u8, ContextText.Format(context));
    }

    private static void WriteSibling(Utf8JsonWriter writer, EventualValue value, bool exact)
    {
        writer.WriteStartObject();
        JsonValues.WriteValue(writer, value.ContentType, value.Value.Span, exact);
        writer.WriteString("contentType"u8, MediaType.ToServe(value.ContentType));
        writer.WriteString("version"u8, value.Version.ToString());
        JsonValues.WriteExpiry(writer, value.ExpiresAt);
        writer.WriteString("dot"u8, DotText.Format(value.Dot));
        writer.WriteEndObject();
    }
}
