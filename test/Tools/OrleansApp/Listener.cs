using Orleans.Streams;
using Orleans.Streams.Core;

namespace GrainDb.OrleansApp;

public interface IListener : IGrainWithStringKey
{
    Task<Tally> ReadAsync();
}

/// <summary>Lists the events of one counter in the order in which each first came.</summary>
[ImplicitStreamSubscription(Counter.Streams)]
public sealed class Listener([PersistentState("heard")] IPersistentState<Tally> heard)
    : Grain,
        IListener,
        IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory
            .Create<long>()
            .ResumeAsync(
                async (long operation, StreamSequenceToken? _) =>
                {
                    if (!heard.State.Operations.Contains(operation))
                        heard.State.Operations.Add(operation);
                    await heard.WriteStateAsync();
                }
            );

    public async Task<Tally> ReadAsync()
    {
        await heard.ReadStateAsync();
        return heard.State;
    }
}
