namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Knows which nodes have just come back with a new silo. Such a node is busy with its start, and opens all its
/// replicas. Elections for its ranges would delay its first answers, and those ranges would wait for it.
/// </summary>
internal sealed class ReturnedNodes(TimeProvider time)
{
    /// <summary>
    /// How long no leader hands over to a node that came back. A range without a leader may elect it all the same.
    /// </summary>
    public static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (SiloAddress Silo, long? ReturnedAt)> _known = new(StringComparer.Ordinal);

    /// <summary>
    /// Notes the active silo of a node. A node has come back if another silo was noted for it before.
    /// </summary>
    public void Note(string node, SiloAddress silo)
    {
        lock (_gate)
        {
            if (!_known.TryGetValue(node, out var known))
                _known[node] = (silo, null);
            else if (!known.Silo.Equals(silo))
                _known[node] = (silo, time.GetTimestamp());
        }
    }

    /// <summary>
    /// Whether the node came back with this silo less than <see cref="SettlingTime"/> ago, or so lately that the silo
    /// is not noted yet.
    /// </summary>
    public bool IsSettling(string node, SiloAddress silo)
    {
        lock (_gate)
            return _known.TryGetValue(node, out var known)
                && (
                    !known.Silo.Equals(silo)
                    || (known.ReturnedAt is { } returned && time.GetElapsedTime(returned) < SettlingTime)
                );
    }
}
