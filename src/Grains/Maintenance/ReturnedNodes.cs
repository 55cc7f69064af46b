namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Knows which nodes have just come back with a new silo. Such a node is busy with its start, and opens all its replicas. Elections for its ranges would
/// delay its first answers, and those ranges would wait for it.
/// </summary>
internal sealed class ReturnedNodes(TimeProvider time)
{
    /// <summary>How long a node that came back gets no leadership back.</summary>
    public static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (SiloAddress Silo, long? ReturnedAt)> _known = new(StringComparer.Ordinal);

    /// <summary>Notes the active silo of a node, and returns whether it replaced another one less than <see cref="SettlingTime"/> ago.</summary>
    public bool IsSettling(string node, SiloAddress silo)
    {
        lock (_gate)
        {
            if (!_known.TryGetValue(node, out var known))
                _known[node] = known = (silo, null);
            else if (!known.Silo.Equals(silo))
                _known[node] = known = (silo, time.GetTimestamp());
            return known.ReturnedAt is { } returned && time.GetElapsedTime(returned) < SettlingTime;
        }
    }
}
