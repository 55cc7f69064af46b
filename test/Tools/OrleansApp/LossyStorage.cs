using Orleans.Storage;

namespace GrainDb.OrleansApp;

/// <summary>Loses the answer to every second write, and to some reads.</summary>
internal sealed class LossyStorage([FromKeyedServices("PubSubStore")] IGrainStorage real) : IGrainStorage
{
    private int _reads;
    private int _writes;

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        AnswerAsync(real.ReadStateAsync(stateName, grainId, grainState), Interlocked.Increment(ref _reads) % 50 == 0);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        AnswerAsync(real.WriteStateAsync(stateName, grainId, grainState), Interlocked.Increment(ref _writes) % 2 == 0);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        real.ClearStateAsync(stateName, grainId, grainState);

    private static async Task AnswerAsync(Task call, bool isLost)
    {
        await call;
        if (isLost)
            throw new OrleansException("The answer of PubSubStore is lost.");
    }
}
