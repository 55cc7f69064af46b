using GrainDb.Server;
using Orleans.Placement;

namespace GrainDb.Benchmarks.Server;

public interface IReaderGrain : IGrainWithStringKey
{
    Task ReadAsync(string key, int times);
}

[PreferLocalPlacement]
public sealed class ReaderGrain(LocalDatabase db) : Grain, IReaderGrain
{
    private readonly LocalKeyspace<byte[]> _values = db.Keyspace("default");

    public async Task ReadAsync(string key, int times)
    {
        for (var i = 0; i < times; i++)
            _ = await _values.GetAsync(key) ?? throw new InvalidOperationException($"{key} is missing");
    }
}
