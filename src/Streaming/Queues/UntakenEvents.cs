using GrainDb.Providers.Batches;
using GrainDb.Providers.Calls;
using GrainDb.Providers.Subscribers;

namespace GrainDb.Providers.Queues;

/// <summary>
/// Finds the events of a stream that no handler takes, because each takes another type. A stream may carry several
/// types for different subscribers, so only the last subscriber that passes a row can tell.
/// </summary>
/// <remarks>
/// A handler takes all events of a type or none. So this keeps a position for each type, and nothing for a row.
/// Requires its queue's scheduler.
/// </remarks>
internal sealed class UntakenEvents
{
    /// <summary>For each type, the last row in which a handler has taken it.</summary>
    private readonly Dictionary<Type, long> _taken = [];

    /// <summary>For each type, the subscribers that have left it out, with the last row in which they have.</summary>
    private readonly Dictionary<Type, Dictionary<Subscriber, (long Position, string Handler)>> _leftOut = [];

    public bool HasAny => _leftOut.Count > 0;

    /// <summary>Notes a row that a subscriber has handled.</summary>
    public void Add(Subscriber subscriber, LoadedRow row, StoredBatch batch, OtherTypes? answer)
    {
        var leftOut = answer?.Events.GetValueOrDefault(row.Key)?.ToHashSet();
        foreach (var (index, item) in batch.Events.Index())
        {
            var type = TypeOf(item);
            if (leftOut?.Contains(index) != true)
                _taken[type] = Math.Max(row.Position, _taken.GetValueOrDefault(type));
            else if (_leftOut.TryGetValue(type, out var subscribers))
                subscribers[subscriber] = (row.Position, answer!.Handler);
            else
                _leftOut[type] = new() { [subscriber] = (row.Position, answer!.Handler) };
        }
    }

    /// <summary>
    /// The subscribers that have left out an event of the row which nobody has taken, each with the reason.
    /// </summary>
    public IEnumerable<(Subscriber Subscriber, string Reason)> Find(LoadedRow row, StoredBatch batch) =>
        batch
            .Events.Select(TypeOf)
            .Distinct()
            .Where(type => _taken.GetValueOrDefault(type, -1) < row.Position)
            .SelectMany(type =>
                (_leftOut.GetValueOrDefault(type) ?? [])
                    .Where(each => each.Value.Position >= row.Position && StreamKeys.IsFor(row.Key, each.Key.Id))
                    .Select(each => (each.Key, Describe(type, each.Value.Handler)))
            )
            .DistinctBy(each => each.Key);

    private static Type TypeOf(object? item) => item?.GetType() ?? typeof(void);

    private static string Describe(Type type, string handler) =>
        $"The handler takes {handler}, and an event is {(type == typeof(void) ? "null" : type)}.";
}
