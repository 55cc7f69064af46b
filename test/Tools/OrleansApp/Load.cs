using System.Collections.Concurrent;
using System.Diagnostics;
using System.Security.Cryptography;
using GrainDb.Client;
using Orleans.Placement;

namespace GrainDb.OrleansApp;

/// <summary>The benchmark's callers. Each has grains of its own, and goes round them.</summary>
internal sealed class Load(IGrainFactory grains, IConfiguration settings) : IDisposable
{
    private const int GrainsOfCaller = 157; // 64 callers have 10 048

    private readonly Lazy<GrainDbClient> _client = new(() => new(settings["Connection"]!));
    private readonly ConcurrentDictionary<string, string> _versions = new();
    private readonly ConcurrentDictionary<int, int> _accountOfLength = new();

    /// <summary>
    /// Returns the number of calls and their rate. Without <paramref name="seconds"/> it calls each grain once.
    /// </summary>
    public async Task<string> RunAsync(string work, int bytes, int callers, int? seconds)
    {
        var text = RandomNumberGenerator.GetHexString(bytes);
        Blob value = text;
        Func<string, Task> call = work switch
        {
            "write" => key => grains.GetGrain<IDocument>(key).WriteAsync(text),
            "read" => key => grains.GetGrain<IDocument>(key).ReadAsync(bytes),
            "bare" => key => UpdateAsync(key, value),
            _ => throw new ArgumentOutOfRangeException(nameof(work)),
        };
        Activity.Current = null; // else all calls would be traced as parts of this request
        var clock = Stopwatch.StartNew();
        var counts = await Task.WhenAll(
            Enumerable
                .Range(0, callers)
                .Select(async caller =>
                {
                    var keys = Enumerable
                        .Range(0, GrainsOfCaller)
                        .Select(number => $"{bytes}-{number}-{caller}{settings["Node"]}")
                        .Shuffle()
                        .ToArray();
                    var count = 0;
                    while (seconds is null ? count < keys.Length : clock.Elapsed.TotalSeconds < seconds)
                        await call(keys[count++ % keys.Length]);
                    return count;
                })
        );
        return $"{counts.Sum()} {counts.Sum() / clock.Elapsed.TotalSeconds:0}\n";
    }

    /// <summary>
    /// One caller appends single events to a log of that length, and to a new one when it has doubled. Returns their
    /// rate. The time for filling a log does not count.
    /// </summary>
    public async Task<string> AppendAsync(int events, int seconds)
    {
        Activity.Current = null;
        var (clock, count) = (new Stopwatch(), 0);
        while (clock.Elapsed.TotalSeconds < seconds)
        {
            var account = grains.GetGrain<IAccount>($"{events}-{_accountOfLength.GetOrAdd(events, 0)}");
            await account.FillAsync(events);
            clock.Start();
            var length = 0;
            for (; length < 2 * events && clock.Elapsed.TotalSeconds < seconds; count++)
                length = await account.DepositAsync(1, times: 1);
            clock.Stop();
            if (length >= 2 * events)
                _accountOfLength[events]++;
        }

        return $"{count / clock.Elapsed.TotalSeconds:0.0}\n";
    }

    public void Dispose()
    {
        if (_client.IsValueCreated)
            _client.Value.Dispose();
    }

    private async Task UpdateAsync(string key, Blob value)
    {
        var rows = _client.Value.Keyspace("orleans-state");
        _versions[key] = _versions.TryGetValue(key, out var version)
            ? await rows.TryUpdateAsync(key, value, version, Ttl.Never) // without a ttl it would read the key first
                ?? throw new InvalidOperationException($"{key} has changed")
            : await rows.PutAsync(key, value);
    }
}

public interface IDocument : IGrainWithStringKey
{
    Task WriteAsync(string text);
    Task ReadAsync(int bytes);
}

public sealed class Content
{
    public string Text { get; set; } = "";
}

/// <summary>It stays with its callers, so that one silo and three make the same grain calls.</summary>
[PreferLocalPlacement]
public sealed class Document([PersistentState("content")] IPersistentState<Content> content) : Grain, IDocument
{
    public Task WriteAsync(string text)
    {
        content.State.Text = text;
        return content.WriteStateAsync();
    }

    public async Task ReadAsync(int bytes)
    {
        await content.ReadStateAsync();
        ArgumentOutOfRangeException.ThrowIfNotEqual(bytes, content.State.Text.Length);
    }
}
