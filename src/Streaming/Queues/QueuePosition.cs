using Orleans.Providers.Streams.Common;

namespace GrainDb.Providers.Queues;

/// <summary>
/// How far a receiver has read, in the order of versions. Rows of different ranges can have the same version, and a
/// scan and a watch need not give those in the same order.
/// </summary>
internal sealed class QueuePosition
{
    private readonly HashSet<string> _keys = new(StringComparer.Ordinal);
    private long _version;
    private int _events;

    public bool HasPassed(long version, string key) =>
        version < _version || (version == _version && _keys.Contains(key));

    /// <summary>Returns the token of the row's first event. Tokens grow, as Orleans' cache demands.</summary>
    public EventSequenceTokenV2 Pass(long version, string key, int events)
    {
        if (version != _version)
        {
            (_version, _events) = (version, 0);
            _keys.Clear();
        }

        var token = new EventSequenceTokenV2(version, _events);
        _keys.Add(key);
        _events += Math.Max(1, events);
        return token;
    }
}
