using GrainDb.Interfaces.Keyspaces;
using GrainDb.Shared;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Logs the orders that have passed half of a limit, so that they get an index before their data has doubled. A list is
/// read again and again, so each is named once an hour. Thread-safe.
/// </summary>
internal sealed partial class SortWarnings(TimeProvider time, ILogger logger)
{
    /// <summary>Callers choose the prefixes and fields, so there is no end to different orders.</summary>
    private const int MaxOrdersOfPeriod = 100;

    private static readonly TimeSpan Period = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private readonly HashSet<string> _named = new(StringComparer.Ordinal);
    private long _periodBegan = time.GetTimestamp();

    public void Note(ParsedQuery query, KeyspaceDescriptor keyspace, SortLoad load, int maxMatches)
    {
        if (load == SortLoad.Light)
            return;
        var (prefix, advice) = (ErrorText.Quote(query.Request.Prefix), query.Advise(keyspace));
        lock (_gate)
        {
            if (time.GetElapsedTime(_periodBegan) >= Period)
            {
                _named.Clear();
                _periodBegan = time.GetTimestamp();
            }

            if (_named.Count == MaxOrdersOfPeriod || !_named.Add($"{keyspace.Name} {prefix} {advice}"))
                return;
        }

        var limit = load is SortLoad.ManyMatches or SortLoad.TooManyMatches ? $"{maxMatches} matches" : "time";
        NearLimit(logger, prefix, keyspace.Name, limit, advice);
    }

    [LoggerMessage(
        3403,
        LogLevel.Warning,
        "an order of the keys {Prefix} in keyspace {Keyspace} has passed half of its limit of {Limit}, "
            + "beyond which it needs an index. {Advice}"
    )]
    private static partial void NearLimit(ILogger logger, string prefix, string keyspace, string limit, string advice);
}
