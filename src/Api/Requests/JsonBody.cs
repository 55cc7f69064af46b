using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Values;
using GrainDb.Shared;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Requests;

/// <summary>
/// Reads JSON request bodies. Errors name the place in the body. Names are camelCase. Unknown and repeated members are
/// errors, because ignoring them would ignore what the client wanted. Each folder has its own serializer context with
/// these rules.
/// </summary>
internal static class JsonBody
{
    public static async ValueTask<T> ReadAsync<T>(HttpContext context, JsonTypeInfo<T> type, int limit)
        where T : class
    {
        return Parse(await ReadBytesAsync(context, limit), type);
    }

    public static async ValueTask<byte[]> ReadBytesAsync(HttpContext context, int limit)
    {
        RequireJson(context.Request.ContentType);
        return ToUtf8(await BodyReader.ReadAsync(context, limit, ErrorCode.RequestTooLarge), limit);
    }

    /// <summary>Reads the bytes of an optional body; empty without one.</summary>
    public static async ValueTask<byte[]> ReadOptionalBytesAsync(HttpContext context, int limit)
    {
        var bytes = await BodyReader.ReadAsync(context, limit, ErrorCode.RequestTooLarge);
        if (bytes.Length > 0)
            RequireJson(context.Request.ContentType);
        return ToUtf8(bytes, limit);
    }

    /// <summary>Reads an optional body; null without one.</summary>
    public static async ValueTask<T?> ReadOptionalAsync<T>(HttpContext context, JsonTypeInfo<T> type, int limit)
        where T : class
    {
        var bytes = await ReadOptionalBytesAsync(context, limit);
        return bytes.Length == 0 ? null : Parse(bytes, type);
    }

    public static T Parse<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
        where T : class
    {
        if (json.IsEmpty)
            throw BadInput.Request("The body is empty; it must be a JSON object.");
        try
        {
            return JsonSerializer.Deserialize(json, type)
                ?? throw BadInput.Request("The body is null; it must be a JSON object.");
        }
        catch (JsonException exception)
        {
            throw BadInput.Request(Describe(exception, type));
        }
    }

    /// <summary><c>curl</c> sends a file as it was saved. Text can be longer in UTF-8 than it was in UTF-16.</summary>
    private static byte[] ToUtf8(byte[] body, int limit)
    {
        var json = JsonEncoding.ToUtf8(body);
        return json.Length <= limit
            ? json
            : throw BadInput.Of(
                ErrorCode.RequestTooLarge,
                $"The body has {json.Length} bytes as UTF-8; the limit is {limit}."
            );
    }

    // Refuse other types, even if the body is JSON, because the sender has meant something else.
    private static void RequireJson(string? contentType)
    {
        if (!string.IsNullOrEmpty(contentType) && !StoredJson.IsMediaType(contentType))
            throw BadInput.Of(
                ErrorCode.UnsupportedMediaType,
                $"The body is '{QueryParameters.Shorten(contentType)}'; it must be application/json."
            );
    }

    private static string Describe(JsonException exception, JsonTypeInfo type)
    {
        // The reader counts lines and bytes from 0, editors from 1. An unknown or repeated member has no position.
        var where = exception.LineNumber is { } line
            ? $"{exception.Path ?? "$"}, line {line + 1}, byte {exception.BytePositionInLine + 1}"
            : exception.Path ?? "$";
        return $"The JSON body is wrong at {where}: {JsonProblem.Describe(exception, type)}";
    }
}
