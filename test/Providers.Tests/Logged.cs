using Microsoft.Extensions.Logging.Testing;

namespace GrainDb.Providers.Tests;

/// <summary>The warnings and errors of a silo.</summary>
internal sealed class Logged : FakeLoggerProvider
{
    /// <summary>Waits for an entry that has all of some words.</summary>
    public Task AwaitAsync(int id, params string[] words) =>
        UntilAsync(() => Task.FromResult(Find(id, words) is not []));

    public List<string> Find(int id, params string[] words) =>
        [
            .. Collector
                .GetSnapshot()
                .Where(entry =>
                    entry.Id == id && words.All(word => entry.Message.Contains(word, StringComparison.Ordinal))
                )
                .Select(entry => entry.Message),
        ];
}
