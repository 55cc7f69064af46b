using GrainDb.Client;
using Orleans.Placement;

namespace GrainDb.Benchmarks.Server;

public interface IReaderGrain : IGrainWithStringKey
{
    Task ReadAsync(string key, int times);

    Task WriteAsync(string key, int bytes, int times);
}

[PreferLocalPlacement]
public sealed class ReaderGrain(GrainDbClient db) : Grain, IReaderGrain
{
    private readonly Keyspace<Blob> _values = db.Keyspace("default");

    public async Task ReadAsync(string key, int times)
    {
        for (var i = 0; i < times; i++)
            _ = await _values.GetAsync(key) ?? throw new InvalidOperationException($"{key} is missing");
    }

    public async Task WriteAsync(string key, int bytes, int times)
    {
        var value = new byte[bytes];
        for (var i = 0; i < times; i++)
            await _values.PutAsync(key, value);
    }
}
