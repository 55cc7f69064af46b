using GrainDb.Providers.Calls;
using Orleans.Configuration;
using Orleans.Streams;

namespace GrainDb.Providers.Subscribers;

/// <summary>
/// Says who subscribes to a stream, by reads that begin after the call. So nobody has to tell it of a change. Requires
/// its queue's scheduler.
/// </summary>
internal sealed class StreamSubscribers(
    string provider,
    ImplicitSubscribers classes,
    IServiceProvider host,
    CancellationToken stopping
)
{
    private readonly StreamPubSubType _kinds = host.GetOptionsByName<StreamPubSubOptions>(provider).PubSubType;

    /// <summary>Only for the deliberate error, which remembers subscribers for some seconds.</summary>
    private readonly Dictionary<(QualifiedStreamId, long), Subscriber[]> _remembered = [];

    private ExplicitSubscribers Explicit => field ??= ExplicitSubscribers.Create(provider, host, stopping);

    public async Task<Subscriber[]> ReadAsync(QualifiedStreamId stream)
    {
        var classesOf = _kinds == StreamPubSubType.ExplicitGrainBasedOnly ? null : classes.ReadAsync();
        var found = _kinds == StreamPubSubType.ImplicitOnly ? [] : await Explicit.ReadAsync(stream);
        if (DeliberateErrors.RemembersSubscribers)
        {
            var key = (stream, Environment.TickCount64 / 5000);
            found = _remembered[key] = _remembered.GetValueOrDefault(key, found);
        }

        return classesOf is null ? found : [.. found, .. (await classesOf)(stream)];
    }

    public async Task<bool> HasAsync(QualifiedStreamId stream, Subscriber subscriber) =>
        (subscriber.IsClass ? (await classes.ReadAsync())(stream) : await Explicit.ReadAsync(stream)).Contains(
            subscriber
        );
}
