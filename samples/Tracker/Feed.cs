using System.Net.ServerSentEvents;
using Microsoft.AspNetCore.Mvc;

namespace GrainDb.Tracker;

internal static class Feed
{
    public static IResult Follow(
        Store store,
        string? from,
        [FromHeader(Name = "Last-Event-ID")] string? last,
        HttpContext context,
        IHostApplicationLifetime lifetime
    )
    {
        // The stream has no end, and the server must not wait for one when it stops.
        context.Response.RegisterForDispose(lifetime.ApplicationStopping.Register(context.Abort));
        return TypedResults.ServerSentEvents(
            store
                .Issues.WatchAsync(Keys.Issues, last ?? from)
                .Where(change => !change.IsDeleted)
                .Select(change => new SseItem<Issue?>(change.Value) { EventId = change.Cursor })
        );
    }
}
