using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>Parses PUT and DELETE of a key, inside and outside transactions.</summary>
internal static class KeyWrites
{
    public const string TimeToLiveParameter = "ttl";

    /// <summary>Parses a PUT. Reads the body last, so that other errors are reported without it.</summary>
    public static async ValueTask<KeyWrite> ReadPutAsync(HttpContext context, KeyRequest request, int maxValueBytes)
    {
        var key = request.RequireKey();
        var condition = EntityTags.ReadWriteCondition(context.Request.Headers);
        if (context.Request.Headers.ContainsKey(KeyHeaders.ExpiresAt))
            throw BadInput.Unsupported($"Only puts of eventual keys take {KeyHeaders.ExpiresAt}; use ttl=keep.");
        var timeToLive = TimeToLive.Parse(request.Query.Text(TimeToLiveParameter));
        var contentType = MediaType.Check(Headers.Single(context.Request.Headers.ContentType, "Content-Type"));
        var rules = UniqueNames.Parse(request.Query.Text(UniqueNames.Parameter));
        var value = await BodyReader.ReadAsync(context, maxValueBytes, ErrorCode.ValueTooLarge);
        return Sign(context, timeToLive.Put(key, value, contentType, condition).Obeying(rules));
    }

    public static KeyWrite ReadDelete(HttpContext context, KeyRequest request)
    {
        var key = request.RequireKey();
        var condition = EntityTags.ReadWriteCondition(context.Request.Headers);
        return Sign(
            context,
            new KeyWrite(key, WriteKind.Delete, ReadOnlyMemory<byte>.Empty, "", condition, TimeToLive: null)
        );
    }

    private static KeyWrite Sign(HttpContext context, KeyWrite write) => Caller.Of(context)?.Sign(write) ?? write;
}
