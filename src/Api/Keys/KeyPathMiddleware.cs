using GrainDb.Api.Requests;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Api.Keys;

/// <summary>
/// Makes sure that a key never leads to another route. If a path with a key has escapes, dot segments or double
/// slashes, this replaces the server's normalized path by a fixed one before routing. So
/// <c>/v1/kv/orders/../../admin/gc</c> is a key. Handlers read transaction, keyspace and key from the raw target
/// (<see cref="KeyTarget"/>).
/// </summary>
internal sealed class KeyPathMiddleware(RequestDelegate next)
{
    public Task InvokeAsync(HttpContext context)
    {
        var raw = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (KeyTarget.NeedsRewrite(RawTarget.Parse(raw).Path) && KeyTarget.TryParse(raw, out var target))
            context.Request.Path = PlainPath(target);
        return next(context);
    }

    private static PathString PlainPath(KeyTarget target) =>
        (target.Root, target.HasKey) switch
        {
            (KeyRoot.Keys, true) => new("/v1/kv/-/-"),
            (KeyRoot.Keys, false) => new("/v1/kv/-"),
            (KeyRoot.History, true) => new("/v1/history/-/-"),
            (KeyRoot.History, false) => new("/v1/history/-"),
            (KeyRoot.Crdt, true) => new("/v1/crdt/-/-"),
            (KeyRoot.Crdt, false) => new("/v1/crdt/-"),
            (_, true) => new("/v1/txn/-/kv/-/-"),
            (_, false) => new("/v1/txn/-/kv/-"),
        };
}
