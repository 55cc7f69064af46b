using System.Security.Cryptography.X509Certificates;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using OpenTelemetry.Metrics;

namespace GrainDb.Silo.Hosting;

/// <summary>The HTTP servers of the process: one, or one for each region of an embedded database.</summary>
/// <param name="addresses">Where they listen, in the order in which the plans have their regions.</param>
/// <param name="configuration">Has the section <c>Logging</c>, and the variables of OpenTelemetry.</param>
/// <param name="time">The wall clock of all nodes.</param>
/// <param name="start">The first start of the process.</param>
internal sealed class HttpFronts(
    ServerOptions options,
    IReadOnlyList<HttpBinding> addresses,
    IConfiguration configuration,
    TimeProvider time,
    StartPhase start
) : IAsyncDisposable
{
    private readonly List<HttpFront> _all =
    [
        .. addresses.Select(http => new HttpFront(
            options with
            {
                Values = options.Values.With(Settings.Http, http, options.Values.IsGiven(Settings.Http)),
            },
            configuration,
            time,
            start
        )),
    ];

    /// <summary>The log of the process, which outlives those of the hosts.</summary>
    public ILoggerFactory Logs => _all[0].Logs;

    /// <summary>The certificate of HTTPS, which all servers share; null without HTTPS.</summary>
    public X509Certificate2? Certificate => _all[0].Certificate;

    /// <summary>
    /// Builds the hosts of the nodes. The first node of each region gets the routes of that region's server, and the
    /// very first one the exporter of metrics.
    /// </summary>
    public List<RunningNode> BuildNodes(IEnumerable<NodePlan> plans, StartPhase phase)
    {
        var all = new List<RunningNode>();
        foreach (var (region, front) in plans.GroupBy(plan => plan.Node.Region, StringComparer.Ordinal).Zip(_all))
        {
            var metrics = all.Count == 0 ? null : all[0].Services.GetRequiredService<MeterProvider>();
            all.AddRange(
                region.Select(
                    (plan, index) =>
                        new RunningNode(
                            plan.Node.Name,
                            index == 0
                                ? NodeHost.BuildWithHttp(plan, configuration, time, phase, front, metrics)
                                : NodeHost.Build(plan, front.Options, configuration, time, phase)
                        )
                        {
                            Region = region.Key,
                            Url = front.Options.Http.Url,
                        }
                )
            );
        }

        return all;
    }

    /// <summary>Each server reports the readiness of its own nodes among these.</summary>
    public void Watch(IReadOnlyList<RunningNode> nodes) =>
        _all.ForEach(front =>
            front.Readiness.Watch(
                nodes.Where(node => node.Url == front.Options.Http.Url).Select(node => (node.Name, node.Services))
            )
        );

    public void MarkStarted() => _all.ForEach(front => front.Readiness.MarkStarted());

    public void MarkDraining() => _all.ForEach(front => front.Readiness.MarkDraining());

    public Task DrainAsync() => Task.WhenAll(_all.Select(front => front.Connections.DrainAsync()));

    public Task StopAsync() => Task.WhenAll(_all.Select(front => front.StopAsync(CancellationToken.None)));

    public async ValueTask DisposeAsync()
    {
        foreach (var front in _all)
            await front.DisposeAsync();
    }
}
