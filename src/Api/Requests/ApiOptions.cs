using GrainDb.Interfaces.Keys;
using GrainDb.Shared.Admission;

namespace GrainDb.Api;

/// <summary>Options of the HTTP API. The host sets them from its own settings.</summary>
public sealed class ApiOptions
{
    /// <summary>
    /// Longest value in bytes; at most <see cref="KeyLimits.AbsoluteMaxValueBytes"/>. Must be the same on every node.
    /// </summary>
    public int MaxValueBytes { get; set; } = KeyLimits.DefaultMaxValueBytes;

    /// <summary>Longest JSON request body in bytes (batches, keyspaces, plans).</summary>
    public int MaxRequestBytes { get; set; } = 32 * 1024 * 1024;

    /// <summary>Most operations at the same time. Further ones get status 429.</summary>
    public int MaxConcurrentOperations { get; set; } = 4096;

    /// <summary>
    /// Most change feeds at the same time, streams and long polls together. Further ones get status 429.
    /// </summary>
    public int MaxConcurrentWatches { get; set; } = 1024;

    /// <summary>
    /// The host cancels this shortly before it stops, so that long polls and streams end. Without it they end when the
    /// host stops.
    /// </summary>
    public CancellationToken Stopping { get; set; }

    /// <summary>
    /// The host's settings by name, for <c>GET /v1/admin/config</c>. The host must leave out or redact secrets. The API
    /// also redacts settings whose names look like secrets.
    /// </summary>
    public IReadOnlyDictionary<string, string> EffectiveConfiguration { get; set; } = new Dictionary<string, string>();

    /// <summary>The memory for the bodies of operations that run, with their copies.</summary>
    internal long TransitBytes { get; set; } = long.MaxValue;

    /// <summary>Null if the server lets no new connections wait.</summary>
    internal IWaitingConnections? Connections { get; set; }

    /// <summary>Whether every request needs an API key.</summary>
    internal bool RequiresKeys { get; set; }

    /// <summary>Whether health probes need no API key although other requests do.</summary>
    internal bool HasOpenProbes { get; set; }

    /// <summary>
    /// How long the node accepts the API keys that it knows while it cannot learn of revocations. That changes when the
    /// database gains a region.
    /// </summary>
    internal Func<TimeSpan> MaxKeyAge { get; set; } = () => TimeSpan.FromMinutes(5);

    internal void Validate()
    {
        Require(MaxValueBytes, 1, KeyLimits.AbsoluteMaxValueBytes, nameof(MaxValueBytes));
        Require(MaxRequestBytes, 1024, 1024 * 1024 * 1024, nameof(MaxRequestBytes));
        Require(MaxConcurrentOperations, 1, 1_000_000, nameof(MaxConcurrentOperations));
        Require(MaxConcurrentWatches, 1, 1_000_000, nameof(MaxConcurrentWatches));
        if (EffectiveConfiguration is null)
            throw new InvalidOperationException($"{nameof(EffectiveConfiguration)} is null.");
    }

    private static void Require(int value, int least, int most, string name)
    {
        if (value < least || value > most)
            throw new InvalidOperationException($"{name} is {value}; it must be between {least} and {most}.");
    }
}
