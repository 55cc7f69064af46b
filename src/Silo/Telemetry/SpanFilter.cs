using System.Collections.Frozen;
using System.Diagnostics;
using OpenTelemetry;

namespace GrainDb.Silo.Telemetry;

/// <summary>
/// Takes all that may be a user's data out of a span before it is exported. ASP.NET and Orleans add URLs, the ids of
/// grains and the texts of exceptions, and each of their releases may add more. So this lists what stays.
/// </summary>
internal sealed class SpanFilter : BaseProcessor<Activity>
{
    private static readonly FrozenSet<string> Kept = FrozenSet.Create(
        StringComparer.Ordinal,
        "db.collection.name",
        "error.type",
        "exception.type",
        "http.request.method",
        "http.response.status_code",
        "http.route",
        "network.protocol.version",
        "orleans.activation.cause",
        "orleans.grain.type",
        "orleans.rpc.service",
        "orleans.silo.id",
        "rpc.method",
        "rpc.system.name",
        "server.address",
        "server.port",
        "url.scheme",
        "user_agent.original"
    );

    public override void OnEnd(Activity data)
    {
        foreach (var (name, _) in data.TagObjects.ToList())
        {
            if (!Kept.Contains(name) && !name.StartsWith("graindb.", StringComparison.Ordinal))
                data.SetTag(name, null);
        }

        data.SetStatus(data.Status, description: null);
    }
}
