using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;

namespace GrainDb.Faults.Regions;

/// <summary>
/// Bounded reads of the keys that a <see cref="Workload"/> writes. Each answer says how old it may be, and the history
/// must agree.
/// </summary>
internal sealed class StaleReads : IAsyncDisposable
{
    private const int MaxStalenessMs = 5000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentQueue<Read> _reads = new();
    private readonly HttpClient _http = ClientPatience.Default.NewHttpClient();
    private readonly CancellationTokenSource _stop = new();
    private readonly History _history;
    private readonly Task _reading;

    public StaleReads(IEnumerable<(ClusterNode Node, string Prefix)> readers, History history, WorkloadOptions keys)
    {
        _history = history;
        _reading = Task.WhenAll(readers.Select(reader => Task.Run(() => ReadAsync(reader.Node, reader.Prefix, keys))));
    }

    /// <summary>How many reads a replica in the reader's own region has served.</summary>
    public int ServedNearby => _reads.Count(read => read.IsNearby);

    /// <summary>
    /// No answer lacks a write that was acknowledged longer ago than its staleness, and none has a version that nobody
    /// wrote.
    /// </summary>
    public async Task AssertAsync()
    {
        await _stop.CancelAsync();
        await _reading;
        var writes = _history
            .Operations.Where(operation => operation.IsWrite)
            .ToLookup(write => write.Key, StringComparer.Ordinal);
        foreach (var read in _reads)
        {
            var missed = writes[read.Key]
                .FirstOrDefault(write =>
                    write.Outcome == OperationOutcome.Applied
                    && string.CompareOrdinal(write.Version, read.Version) > 0
                    && write.Returned < read.Invoked - read.Staleness
                );
            Assert.True(missed is null, $"{read} lacks {missed}");
            Assert.True(read.Staleness.TotalMilliseconds <= MaxStalenessMs, $"{read} is older than was asked for");
            var writer = writes[read.Key].FirstOrDefault(write => write.Written == read.Found);
            Assert.True(
                read.Found is null || writer?.Outcome is OperationOutcome.Applied or OperationOutcome.Unknown,
                $"nobody wrote {read}"
            );
        }

        var nearby = _reads
            .Where(read => read.IsNearby)
            .Select(read => read.Staleness.TotalMilliseconds)
            .Order()
            .ToList();
        Report.Say(
            $"{_reads.Count} bounded reads, {nearby.Count} from the own region; "
                + $"these were at most {nearby[nearby.Count / 2]:0} ms old at the median, {nearby[^1]:0} ms at worst"
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task ReadAsync(ClusterNode node, string prefix, WorkloadOptions keys)
    {
        for (var count = 0; !_stop.IsCancellationRequested; count++)
        {
            var (key, invoked) = (keys.KeyAt(_history.Now, prefix, count % keys.KeysPerRange), _history.Now);
            using var request = new HttpRequestMessage(
                HttpMethod.Get,
                $"{node.Url}/v1/kv/{FaultCluster.Keyspace}/{key}"
            );
            request.Headers.Add("GrainDb-Consistency", $"bounded;max-staleness-ms={MaxStalenessMs}");
            try
            {
                using var answer = await _http.SendAsync(request, CancellationToken.None);
                if (answer.StatusCode is HttpStatusCode.OK or HttpStatusCode.NotFound)
                    _reads.Enqueue(await ToReadAsync(node, key, invoked, answer));
            }
            catch (Exception exception) when (NoAnswer.Is(exception, CancellationToken.None))
            {
                // Its node is down.
            }

            await Task.Delay(Pause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>An answer that names no staleness must be the newest.</summary>
    private static async Task<Read> ToReadAsync(
        ClusterNode node,
        string key,
        TimeSpan invoked,
        HttpResponseMessage answer
    ) =>
        new(
            key,
            invoked,
            answer.IsSuccessStatusCode ? answer.Headers.ETag!.Tag.Trim('"') : null,
            answer.IsSuccessStatusCode ? WrittenValue.NameOf(await answer.Content.ReadAsStringAsync()) : null,
            TimeSpan.FromMilliseconds(
                answer.Headers.TryGetValues("GrainDb-Staleness-Ms", out var staleness)
                    ? double.Parse(staleness.Single(), CultureInfo.InvariantCulture)
                    : 0
            ),
            answer.Headers.TryGetValues("GrainDb-Served-By", out var served)
                && served.Single().StartsWith($"region={node.Region},", StringComparison.Ordinal)
        );

    private sealed record Read(
        string Key,
        TimeSpan Invoked,
        string? Version,
        string? Found,
        TimeSpan Staleness,
        bool IsNearby
    );
}
